#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace re2 {
class RE2;
}  // namespace re2

namespace kvorum {

// Maps the subject of a certificate to a user name, with the syntax and results of Kafka's
// ssl.principal.mapping.rules. A value; any thread.
class SubjectRules {
 public:
  // `text` is a comma-separated list of DEFAULT and RULE:pattern/replacement/[L|U].
  static absl::StatusOr<SubjectRules> Parse(std::string_view text);

  bool empty() const { return rules_.empty(); }
  const std::string& text() const { return text_; }

  // Applies the first rule whose pattern matches the whole subject. Fails if there is none.
  absl::StatusOr<std::string> Apply(const std::string& subject) const;

 private:
  struct Rule {
    std::shared_ptr<const re2::RE2> pattern;  // null for DEFAULT
    std::string replacement;
    char letter_case = 0;  // 'L', 'U' or 0
  };

  // Removes one rule from the start of `text`.
  static absl::StatusOr<Rule> TakeRule(std::string_view& text);

  std::string text_;
  std::vector<Rule> rules_;
};

}  // namespace kvorum
