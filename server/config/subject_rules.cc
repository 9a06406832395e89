#include "server/config/subject_rules.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"

namespace kvorum {
namespace {

bool TakePrefix(std::string_view& text, std::string_view prefix) {
  const bool has_prefix = text.starts_with(prefix);
  text.remove_prefix(has_prefix ? prefix.size() : 0);
  return has_prefix;
}

// Removes the text up to the next slash that no backslash escapes, and returns it without the
// slash.
std::optional<std::string> TakeField(std::string_view& text) {
  for (size_t at = 0; at < text.size(); at += text[at] == '\\' ? 2U : 1U) {
    if (text[at] == '/') {
      std::string field(text.substr(0, at));
      text.remove_prefix(at + 1);
      return field;
    }
  }
  return std::nullopt;
}

bool IsDigit(char c) { return c >= '0' && c <= '9'; }

// Returns true if RE2 accepts a part of `pattern` but gives it another meaning than Java does.
bool DiffersInJava(std::string_view pattern) {
  bool is_in_class = false;
  while (!pattern.empty()) {
    if (pattern.starts_with("\\v") ||
        (is_in_class && (pattern[0] == '[' || pattern.starts_with("&&")))) {
      return true;
    }
    if (!is_in_class && pattern.starts_with("(?") &&
        pattern.substr(0, pattern.find_first_of(":)<")).find('U') != std::string_view::npos) {
      return true;
    }
    if (TakePrefix(pattern, "\\Q")) {
      pattern.remove_prefix(std::min(pattern.find("\\E"), pattern.size()));
    } else if (TakePrefix(pattern, "[")) {
      is_in_class = true;
      TakePrefix(pattern, "^");
      TakePrefix(pattern, "]");  // a literal in this position
    } else {
      is_in_class = is_in_class && pattern[0] != ']';
      pattern.remove_prefix(pattern[0] == '\\' && pattern.size() > 1 ? 2 : 1);
    }
  }
  return false;
}

// Expands $N and backslash escapes. A reference takes as many digits as still name a group, and one
// that names no group stays as it is.
std::string Expand(std::string_view replacement, const std::vector<re2::StringPiece>& groups) {
  std::string out;
  for (size_t at = 0; at < replacement.size();) {
    std::optional<size_t> group;
    size_t end = at + 1;
    for (; replacement[at] == '$' && end < replacement.size() && IsDigit(replacement[end]); ++end) {
      const size_t longer = group.value_or(0) * 10 + static_cast<size_t>(replacement[end] - '0');
      if (longer >= groups.size()) {
        break;
      }
      group = longer;
    }
    if (group.has_value()) {
      out.append(groups[*group].begin(), groups[*group].end());
    } else {
      out += replacement[at] == '\\' ? replacement[end++] : replacement[at];
    }
    at = end;
  }
  return out;
}

// Replaces every match as Java does. Unlike RE2's own function, that includes an empty match which
// directly follows another match.
std::string ReplaceAll(const std::string& text, const re2::RE2& pattern,
                       std::string_view replacement) {
  std::vector<re2::StringPiece> groups(static_cast<size_t>(pattern.NumberOfCapturingGroups()) + 1);
  std::string out;
  size_t copied = 0;
  for (size_t from = 0;
       from <= text.size() && pattern.Match(text, from, text.size(), re2::RE2::UNANCHORED,
                                            groups.data(), static_cast<int>(groups.size()));) {
    const auto begin = static_cast<size_t>(groups[0].data() - text.data());
    out += text.substr(copied, begin - copied) + Expand(replacement, groups);
    copied = begin + groups[0].size();
    from = copied + (groups[0].empty() ? 1 : 0);
  }
  return out + text.substr(copied);
}

}  // namespace

absl::StatusOr<SubjectRules::Rule> SubjectRules::TakeRule(std::string_view& text) {
  if (TakePrefix(text, "DEFAULT")) {
    return Rule();
  }
  const std::optional<std::string> pattern =
      TakePrefix(text, "RULE:") ? TakeField(text) : std::nullopt;
  std::optional<std::string> replacement = pattern.has_value() ? TakeField(text) : std::nullopt;
  if (!replacement.has_value()) {
    return InvalidRequest("each rule must be DEFAULT or RULE:pattern/replacement/[L|U]");
  }
  Rule rule{std::make_shared<const re2::RE2>(*pattern, re2::RE2::Quiet), *std::move(replacement)};
  if (!rule.pattern->ok()) {
    return InvalidRequest(
        fmt::format("{}; patterns use RE2 syntax, which has no look-around or back references",
                    rule.pattern->error()));
  }
  if (DiffersInJava(*pattern)) {
    return InvalidRequest(
        "nested classes, && in a class, \\v and the flag U mean something else in Java; list the "
        "characters instead");
  }
  if (rule.replacement.find("${") != std::string::npos) {
    return InvalidRequest("a replacement must refer to groups by number, such as $1");
  }
  rule.letter_case = TakePrefix(text, "L") ? 'L' : TakePrefix(text, "U") ? 'U' : '\0';
  return rule;
}

absl::StatusOr<SubjectRules> SubjectRules::Parse(std::string_view text) {
  SubjectRules parsed;
  parsed.text_ = std::string(text);
  constexpr size_t kMaxRulesBytes = size_t{64} << 10;
  constexpr int kMaxInstructions = 500'000;
  if (text.size() > kMaxRulesBytes) {
    return InvalidRequest("the rules are longer than 64 KiB");
  }
  for (int instructions = 0; !(text = Trim(text)).empty();) {
    KVORUM_ASSIGN_OR_RETURN(Rule rule, TakeRule(text));
    instructions += rule.pattern == nullptr ? 0 : rule.pattern->ProgramSize();
    if (instructions > kMaxInstructions) {
      return InvalidRequest("the patterns are too large; lower their repetition counts");
    }
    parsed.rules_.push_back(std::move(rule));
    text = Trim(text);
    if (!text.empty() && !TakePrefix(text, ",")) {
      return InvalidRequest(fmt::format("expected a comma before \"{}\"", text));
    }
  }
  return parsed;
}

absl::StatusOr<std::string> SubjectRules::Apply(const std::string& subject) const {
  for (const Rule& rule : rules_) {
    if (rule.pattern == nullptr) {
      return subject;
    }
    if (!re2::RE2::FullMatch(subject, *rule.pattern)) {
      continue;
    }
    std::string name = ReplaceAll(subject, *rule.pattern, rule.replacement);
    if (rule.letter_case == '\0') {
      return name;
    }
    // Another result than Kafka's could slip past a DENY.
    if (std::any_of(name.begin(), name.end(), [](char c) { return (c & 0x80) != 0; })) {
      return InvalidRequest("the rule can change the case of ASCII names only");
    }
    return rule.letter_case == 'L' ? absl::AsciiStrToLower(name) : absl::AsciiStrToUpper(name);
  }
  return InvalidRequest("no rule matches");
}

}  // namespace kvorum
