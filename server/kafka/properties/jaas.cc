#include "server/kafka/properties/jaas.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"

namespace kvorum::kafka {
namespace {

// Splits a text as Java's StreamTokenizer does for JAAS.
class JaasTokens {
 public:
  explicit JaasTokens(std::string_view text) : text_(text) {}

  bool AtEnd() {
    SkipBlanks();
    return at_ == text_.size();
  }

  // Consumes `symbol` if it is next.
  bool Take(char symbol) {
    const bool is_next = !AtEnd() && text_[at_] == symbol;
    at_ += is_next ? 1 : 0;
    return is_next;
  }

  absl::Status Expect(char symbol) {
    return Take(symbol) ? absl::OkStatus() : Missing(fmt::format("'{}'", symbol));
  }

  // Consumes a word or a quoted string. `what` describes it in the error.
  absl::StatusOr<std::string> Word(std::string_view what) {
    for (const char quote : {'"', '\''}) {
      if (Take(quote)) {
        return Quoted(quote);
      }
    }
    const size_t begin = at_;
    while (at_ < text_.size() && IsInWord(text_[at_])) {
      ++at_;
    }
    if (at_ == begin) {
      return Missing(what);
    }
    return std::string(text_.substr(begin, at_ - begin));
  }

  absl::Status Missing(std::string_view what) const {
    return InvalidRequest(fmt::format("expected {} in line {}", what,
                                      std::count(text_.begin(), text_.begin() + at_, '\n') + 1));
  }

 private:
  static bool IsInWord(char c) {
    return absl::ascii_isalnum(c) || !absl::ascii_isascii(c) ||
           std::string_view("._-$*").find(c) != std::string_view::npos;
  }

  void SkipBlanks() {
    while (at_ < text_.size()) {
      if (text_.substr(at_).starts_with("/*")) {
        at_ = std::min(text_.find("*/", at_ + 2), text_.size() - 2) + 2;
      } else if (text_[at_] == '/') {
        at_ = std::min(text_.find_first_of("\r\n", at_), text_.size());
      } else if (absl::ascii_isspace(text_[at_])) {
        ++at_;
      } else {
        return;
      }
    }
  }

  absl::StatusOr<std::string> Quoted(char quote) {
    std::string value;
    while (at_ < text_.size() && text_[at_] != '\n' && text_[at_] != '\r') {
      const char c = text_[at_++];
      if (c == quote) {
        return value;
      }
      if (c == '\\' && at_ < text_.size()) {
        AppendEscape(value);
      } else {
        value += c;
      }
    }
    return Missing("a closing quote");
  }

  void AppendEscape(std::string& value) {
    const auto is_octal = [this] {
      return at_ < text_.size() && text_[at_] >= '0' && text_[at_] <= '7';
    };
    if (!is_octal()) {
      const size_t known = std::string_view("abfnrtv").find(text_[at_]);
      value += known == std::string_view::npos ? text_[at_] : "\a\b\f\n\r\t\v"[known];
      ++at_;
      return;
    }
    int code = 0;
    for (int digits = text_[at_] <= '3' ? 3 : 2; digits > 0 && is_octal(); --digits) {
      code = code * 8 + (text_[at_++] - '0');
    }
    if (code >= 0x80) {  // two bytes in UTF-8
      value += static_cast<char>(0xc0 | code >> 6);
      code = 0x80 | (code & 0x3f);
    }
    value += static_cast<char>(code);
  }

  const std::string_view text_;
  size_t at_ = 0;
};

absl::StatusOr<JaasModule> TakeModule(JaasTokens& tokens) {
  constexpr std::string_view kFlags = "required, requisite, sufficient or optional";
  JaasModule module;
  KVORUM_ASSIGN_OR_RETURN(module.class_name, tokens.Word("the class of a login module"));
  KVORUM_ASSIGN_OR_RETURN(std::string flag, tokens.Word(kFlags));
  absl::AsciiStrToLower(&flag);
  if (flag != "required" && flag != "requisite" && flag != "sufficient" && flag != "optional") {
    return tokens.Missing(kFlags);
  }
  while (!tokens.Take(';')) {
    KVORUM_ASSIGN_OR_RETURN(const std::string key, tokens.Word("an option or ';'"));
    KVORUM_RETURN_IF_ERROR(tokens.Expect('='));
    KVORUM_ASSIGN_OR_RETURN(module.options[key], tokens.Word("a value"));
  }
  return module;
}

}  // namespace

absl::StatusOr<JaasModule> ParseJaasModule(std::string_view text) {
  JaasTokens tokens(text);
  KVORUM_ASSIGN_OR_RETURN(JaasModule module, TakeModule(tokens));
  if (!tokens.AtEnd()) {
    return tokens.Missing("the end after one login module");
  }
  return module;
}

absl::StatusOr<JaasSections> ParseJaasFile(std::string_view text) {
  JaasTokens tokens(text);
  JaasSections sections;
  while (!tokens.AtEnd()) {
    KVORUM_ASSIGN_OR_RETURN(const std::string name, tokens.Word("the name of a section"));
    if (sections.contains(name)) {
      return tokens.Missing("a section with a new name");
    }
    std::vector<JaasModule>& modules = sections[name];
    KVORUM_RETURN_IF_ERROR(tokens.Expect('{'));
    while (!tokens.Take('}')) {
      KVORUM_ASSIGN_OR_RETURN(modules.emplace_back(), TakeModule(tokens));
    }
    KVORUM_RETURN_IF_ERROR(tokens.Expect(';'));
  }
  return sections;
}

}  // namespace kvorum::kafka
