#include "server/metadata/configs/java_syntax.h"

#include <algorithm>
#include <array>
#include <cstddef>

namespace kvorum {
namespace {

// Java compiles patterns recursively, so a long or deep one can overflow its stack.
constexpr size_t kMaxJavaPatternBytes = 1'000;
constexpr int kMaxJavaPatternDepth = 32;

// Consumes a text from the front. Each Skip method returns true if it has consumed something.
class SyntaxCursor {
 public:
  explicit SyntaxCursor(std::string_view text) : rest_(text) {}

  bool at_end() const { return rest_.empty(); }
  bool StartsWith(std::string_view text) const { return rest_.starts_with(text); }

  // REQUIRES: !at_end().
  unsigned char Take() {
    const auto c = static_cast<unsigned char>(rest_.front());
    rest_.remove_prefix(1);
    return c;
  }

  bool Skip(std::string_view text) { return StartsWith(text) && Drop(text.size()); }

  bool SkipOneOf(std::string_view characters) {
    return !at_end() && characters.find(rest_.front()) != std::string_view::npos && Drop(1);
  }

  // Skips a number of up to nine digits, which cannot overflow.
  bool SkipNumber() {
    const size_t digits = std::min(rest_.find_first_not_of("0123456789"), rest_.size());
    return digits >= 1 && digits <= 9 && Drop(digits);
  }

  // Skips a number and one of `units`, or nothing.
  bool SkipAmount(std::string_view units, bool allows_fraction = false) {
    SyntaxCursor next = *this;
    if (!next.SkipNumber() || (allows_fraction && next.Skip(".") && !next.SkipNumber()) ||
        !next.SkipOneOf(units)) {
      return false;
    }
    *this = next;
    return true;
  }

 private:
  bool Drop(size_t count) {
    rest_.remove_prefix(count);
    return true;
  }

  std::string_view rest_;
};

// Skips what follows a backslash, if it is valid both inside and outside a character class.
bool SkipPatternEscape(SyntaxCursor& text) {
  constexpr std::array<std::string_view, 9> kClasses = {"p{Alnum}", "p{Alpha}", "p{ASCII}",
                                                        "p{Digit}", "p{Lower}", "p{Punct}",
                                                        "p{Space}", "p{Upper}", "p{XDigit}"};
  return text.SkipOneOf("dDhHsSwWtnrf !\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~") ||
         std::any_of(kClasses.begin(), kClasses.end(),
                     [&text](std::string_view name) { return text.Skip(name); });
}

// Skips what follows the opening bracket of a character class.
bool SkipPatternClass(SyntaxCursor& text) {
  text.Skip("^");
  if (text.StartsWith("]")) {
    return false;
  }
  while (!text.Skip("]")) {
    if (text.at_end() || text.StartsWith("[") || text.StartsWith("&&")) {
      return false;
    }
    const unsigned char first = text.Take();
    if (first == '\\' && !SkipPatternEscape(text)) {
      return false;
    }
    if (text.StartsWith("-]") || !text.Skip("-")) {
      continue;
    }
    // A range runs upwards between two plain ASCII characters.
    const unsigned char last = text.at_end() ? '\\' : text.Take();
    if (first == '\\' || last == '\\' || last == '[' || last < first || last > '~') {
      return false;
    }
  }
  return true;
}

// Skips a quantifier if there is one. Returns false if it is malformed.
bool SkipPatternQuantifier(SyntaxCursor& text) {
  if (text.Skip("{")) {
    if (!text.SkipAmount("}")) {
      return false;  // a config cannot hold "{1,2}", because commas separate its items
    }
  } else if (!text.SkipOneOf("*+?")) {
    return true;
  }
  text.SkipOneOf("?+");
  return true;
}

// Skips what follows the parenthesis of a group, up to its content. A group that only sets flags is
// skipped completely. Updates `depth`, the number of open groups.
bool SkipPatternGroupStart(SyntaxCursor& text, int& depth) {
  if (text.Skip("?") && !text.SkipOneOf("!>")) {
    while (text.SkipOneOf("idmsuU")) {
    }
    if (!text.Skip(":")) {
      return text.Skip(")");
    }
  }
  return ++depth <= kMaxJavaPatternDepth;
}

// Skips the rest of an element that a quantifier may follow. `first` is its first character.
bool SkipPatternAtom(unsigned char first, SyntaxCursor& text, int& depth) {
  switch (first) {
    case ')':
      return --depth >= 0;
    case '[':
      return SkipPatternClass(text);
    case '\\':
      if (text.Skip("Q")) {
        const bool is_empty = text.StartsWith("\\E");
        while (!text.at_end() && !text.Skip("\\E")) {
          text.Take();
        }
        return !is_empty;
      }
      return text.SkipOneOf("bBAzZ") || SkipPatternEscape(text);
    default:
      return first != '*' && first != '+' && first != '?' && first != '{';
  }
}

}  // namespace

bool IsJavaDuration(std::string_view text) {
  SyntaxCursor cursor(text);
  if (!cursor.SkipOneOf("Pp")) {
    return false;
  }
  const bool has_days = cursor.SkipAmount("Dd");
  if (!cursor.SkipOneOf("Tt")) {
    return has_days && cursor.at_end();
  }
  const bool has_hours = cursor.SkipAmount("Hh");
  const bool has_minutes = cursor.SkipAmount("Mm");
  const bool has_seconds = cursor.SkipAmount("Ss", /*allows_fraction=*/true);
  return (has_hours || has_minutes || has_seconds) && cursor.at_end();
}

bool IsJavaPattern(std::string_view text) {
  SyntaxCursor cursor(text);
  int depth = 0;
  bool is_valid = text.size() <= kMaxJavaPatternBytes;
  while (is_valid && !cursor.at_end()) {
    const unsigned char c = cursor.Take();
    if (c == '(') {
      is_valid = SkipPatternGroupStart(cursor, depth);
    } else if (c != '|') {
      is_valid = SkipPatternAtom(c, cursor, depth) && SkipPatternQuantifier(cursor);
    }
  }
  return is_valid && depth == 0;
}

}  // namespace kvorum
