#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvorum {

// Matches all of `text` against `pattern`, in which only the first '*' is a wildcard. Returns the
// text that the '*' matched (empty if there is no '*'), or nullopt if there is no match.
inline std::optional<std::string_view> MatchWildcard(std::string_view pattern,
                                                     std::string_view text) {
  const size_t star = pattern.find('*');
  if (star == std::string_view::npos) {
    return pattern == text ? std::optional(std::string_view()) : std::nullopt;
  }
  const std::string_view before = pattern.substr(0, star);
  const std::string_view after = pattern.substr(star + 1);
  if (text.size() < before.size() + after.size() || !text.starts_with(before) ||
      !text.ends_with(after)) {
    return std::nullopt;
  }
  return text.substr(before.size(), text.size() - before.size() - after.size());
}

// Returns `pattern` with its first '*' replaced by `filling`.
inline std::string FillWildcard(std::string_view pattern, std::string_view filling) {
  std::string text(pattern);
  if (const size_t star = text.find('*'); star != std::string::npos) {
    text.replace(star, 1, filling);
  }
  return text;
}

}  // namespace kvorum
