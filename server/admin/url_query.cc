#include "server/admin/url_query.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <system_error>
#include <utility>

#include "server/base/status_macros.h"

namespace kvorum {
namespace {

template <typename T>
bool ParseAll(std::string_view text, int base, T& value) {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), value, base);
  return error == std::errc() && end == text.end();
}

absl::StatusOr<std::string> Decode(std::string_view text) {
  constexpr int kHex = 16;
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      decoded += text[i] == '+' ? ' ' : text[i];
      continue;
    }
    uint8_t byte = 0;
    if (i + 2 >= text.size() || !ParseAll(text.substr(i + 1, 2), kHex, byte)) {
      return absl::InvalidArgumentError("A % in the query must be followed by two hex digits.");
    }
    decoded += static_cast<char>(byte);
    i += 2;
  }
  return decoded;
}

// Removes and returns the text before the first `separator`, and removes the separator.
std::string_view TakeUntil(std::string_view& text, char separator) {
  const std::string_view taken = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(taken.size() + 1, text.size()));
  return taken;
}

}  // namespace

absl::StatusOr<UrlQuery> UrlQuery::Parse(std::string_view query,
                                         std::initializer_list<std::string_view> allowed) {
  UrlQuery parsed;
  while (!query.empty()) {
    std::string_view parameter = TakeUntil(query, '&');
    const std::string_view name = TakeUntil(parameter, '=');
    if (std::find(allowed.begin(), allowed.end(), name) == allowed.end()) {
      return absl::InvalidArgumentError(
          allowed.size() == 0
              ? "This path takes no parameters."
              : fmt::format("Unknown parameter. Use one of: {}.", fmt::join(allowed, ", ")));
    }
    KVORUM_ASSIGN_OR_RETURN(std::string value, Decode(parameter));
    if (!parsed.values_.emplace(name, std::move(value)).second) {
      return absl::InvalidArgumentError(fmt::format("The parameter {} is repeated.", name));
    }
  }
  return parsed;
}

std::string_view UrlQuery::Text(std::string_view name) const {
  const auto found = values_.find(name);
  return found == values_.end() ? std::string_view() : found->second;
}

absl::StatusOr<std::string_view> UrlQuery::Choice(
    std::string_view name, std::initializer_list<std::string_view> choices) const {
  const std::string_view text = Text(name);
  if (text.empty() || std::ranges::count(choices, text) > 0) {
    return text;
  }
  return absl::InvalidArgumentError(
      fmt::format("The parameter {} must be one of: {}.", name, fmt::join(choices, ", ")));
}

absl::StatusOr<int32_t> UrlQuery::Number(std::string_view name, int32_t absent) const {
  if (Text(name).empty()) {
    return absent;
  }
  return ParseQueryNumber(name, Text(name));
}

absl::StatusOr<int32_t> ParseQueryNumber(std::string_view name, std::string_view text) {
  constexpr int kDecimal = 10;
  int32_t value = 0;
  if (!ParseAll(text, kDecimal, value) || value < 0) {
    return absl::InvalidArgumentError(
        fmt::format("The parameter {} must be an integer from 0 to {}.", name, INT32_MAX));
  }
  return value;
}

}  // namespace kvorum
