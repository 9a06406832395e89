#include "client/common/text/value_parser.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>

namespace kvorum {
namespace {

constexpr std::string_view kNoBreakSpace = "\xc2\xa0";
constexpr std::string_view kSpaces = " \t\r\n\v\f";
constexpr std::string_view kQuotes = "\"'`";
// The quotes that word processors and chat programs insert: ‘ ’ ‚ “ ” „ « ».
constexpr auto kTypographicQuotes =
    std::to_array<std::string_view>({"\xe2\x80\x98", "\xe2\x80\x99", "\xe2\x80\x9a", "\xe2\x80\x9c",
                                     "\xe2\x80\x9d", "\xe2\x80\x9e", "\xc2\xab", "\xc2\xbb"});

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsLetter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
char ToLower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; }

struct Unit {
  std::string_view name;  // case-insensitive
  int64_t factor;
};

constexpr auto kTimes = std::to_array<Unit>({{"ms", 1},
                                             {"msec", 1},
                                             {"millisecond", 1},
                                             {"milliseconds", 1},
                                             {"s", 1000},
                                             {"sec", 1000},
                                             {"second", 1000},
                                             {"seconds", 1000},
                                             {"m", 60'000},
                                             {"min", 60'000},
                                             {"minute", 60'000},
                                             {"minutes", 60'000},
                                             {"h", 3'600'000},
                                             {"hour", 3'600'000},
                                             {"hours", 3'600'000},
                                             {"d", 86'400'000},
                                             {"day", 86'400'000},
                                             {"days", 86'400'000}});
constexpr int64_t kKiB = 1024;
constexpr auto kSizes = std::to_array<Unit>({{"b", 1},
                                             {"byte", 1},
                                             {"bytes", 1},
                                             {"kib", kKiB},
                                             {"ki", kKiB},
                                             {"mib", kKiB * kKiB},
                                             {"mi", kKiB * kKiB},
                                             {"gib", kKiB * kKiB * kKiB},
                                             {"gi", kKiB * kKiB * kKiB},
                                             {"tib", kKiB * kKiB * kKiB * kKiB},
                                             {"ti", kKiB * kKiB * kKiB * kKiB}});

// Consumes and returns the leading digits of `text`, skipping single underscores between them.
std::string TakeDigits(std::string_view& text) {
  std::string digits;
  while (!text.empty() && (IsDigit(text[0]) || (text[0] == '_' && !digits.empty() &&
                                                text.size() > 1 && IsDigit(text[1])))) {
    if (text[0] != '_') {
      digits.push_back(text[0]);
    }
    text.remove_prefix(1);
  }
  return digits;
}

std::optional<int64_t> Scale(std::string_view digits, int64_t factor) {
  int64_t value = 0;
  for (const char c : digits) {
    if (__builtin_mul_overflow(value, int64_t{10}, &value) ||
        __builtin_add_overflow(value, int64_t{c - '0'}, &value)) {
      return std::nullopt;
    }
  }
  return __builtin_mul_overflow(value, factor, &value) ? std::nullopt : std::optional(value);
}

// Returns `factor` times 0.digits, or nullopt if the result is not an integer.
std::optional<int64_t> ScaleFraction(std::string_view digits, int64_t factor) {
  const std::optional<int64_t> scaled = Scale(digits, factor);
  const std::optional<int64_t> divisor = Scale("1" + std::string(digits.size(), '0'), 1);
  return scaled.has_value() && divisor.has_value() && *scaled % *divisor == 0
             ? std::optional(*scaled / *divisor)
             : std::nullopt;
}

// Returns true for text such as "1,000" or "1.000", whose meaning depends on the locale.
bool IsGrouped(std::string_view text) {
  const size_t end = std::min(text.find_first_not_of("0123456789., '"), text.size());
  return end > 0 && IsDigit(text[0]) &&
         text.substr(0, end).find_first_of(".,'") != std::string::npos;
}

std::string WhyNoAmount(std::string_view text) {
  if (HasOpenQuote(text)) {
    return "a quote is not closed, or is a typographic one";
  }
  return IsGrouped(text) ? "'.' and ',' may group digits or begin a fraction: write digits alone"
                         : "";
}

// Parses a number with a unit, or a sum of several such as "1h30m".
class AmountReader {
 public:
  AmountReader(std::string_view text, std::span<const Unit> units, bool may_lack_unit)
      : text_(Unquote(text)), units_(units), may_lack_unit_(may_lack_unit) {}

  Reading<int64_t> Read() {
    std::string_view rest = text_;
    int64_t sum = 0;
    for (int parts = 0; !rest.empty(); ++parts) {
      const std::optional<int64_t> part = TakePart(rest, parts == 0);
      if (!part.has_value() || __builtin_add_overflow(sum, *part, &sum)) {
        return {std::nullopt, why_.empty() ? WhyNoAmount(text_) : why_};
      }
    }
    return text_.empty() ? Reading<int64_t>() : Reading<int64_t>{sum, ""};
  }

 private:
  std::optional<int64_t> TakePart(std::string_view& rest, bool is_first) {
    const std::string whole = TakeDigits(rest);
    std::string fraction;
    if (rest.size() > 1 && rest[0] == '.' && !whole.empty()) {
      rest.remove_prefix(1);
      fraction = TakeDigits(rest);
    }
    const bool may_be_grouped = fraction.size() == 3 && whole != "0";  // 1.500
    if (whole.empty() || may_be_grouped || (!rest.empty() && rest[0] == ',')) {
      return std::nullopt;
    }
    rest = Trim(rest);
    const auto end = std::find_if_not(rest.begin(), rest.end(), IsLetter);
    const std::string_view unit = rest.substr(0, static_cast<size_t>(end - rest.begin()));
    rest = Trim(rest.substr(unit.size()));
    const bool is_alone = is_first && rest.empty() && fraction.empty();
    const std::optional<int64_t> factor = FactorOf(unit, is_alone);
    if (!factor.has_value()) {
      return std::nullopt;
    }
    const std::optional<int64_t> large = Scale(whole, *factor);
    const std::optional<int64_t> small = ScaleFraction(fraction, *factor);
    int64_t sum = 0;
    if (!large.has_value() || !small.has_value() || __builtin_add_overflow(*large, *small, &sum)) {
      return std::nullopt;
    }
    return sum;
  }

  std::optional<int64_t> FactorOf(std::string_view unit, bool is_alone) {
    if (unit.empty()) {
      return may_lack_unit_ && is_alone ? std::optional<int64_t>(1) : std::nullopt;
    }
    if (unit == "M" && units_.data() == kTimes.data()) {
      why_ = "M may mean minutes or months: write min";
      return std::nullopt;
    }
    const auto found = std::find_if(units_.begin(), units_.end(), [unit](const Unit& known) {
      return IsSameWord(known.name, unit);
    });
    if (found != units_.end()) {
      return found->factor;
    }
    const char prefix = ToLower(unit[0]);
    if (units_.data() == kSizes.data() &&
        std::string_view("kmgt").find(prefix) != std::string::npos &&
        (unit.size() == 1 || IsSameWord(unit.substr(1), "b"))) {
      const char shown = static_cast<char>(prefix - 'a' + 'A');
      why_ = fmt::format("{} may count in 1000 or in 1024: write {}iB, or the bytes", unit, shown);
    }
    return std::nullopt;
  }

  const std::string_view text_;
  const std::span<const Unit> units_;
  const bool may_lack_unit_;
  std::string why_;
};

// Returns the contents of an array such as ["a", "b"], or `text` itself if it is not an array. A
// bracketed IPv6 address is not an array.
std::string_view InsideArray(std::string_view text) {
  if (text.size() < 2 || text.front() != '[' || text.back() != ']') {
    return text;
  }
  const std::string_view inside = text.substr(1, text.size() - 2);
  int depth = 0;
  for (const char c : inside) {
    depth += c == '[' ? 1 : c == ']' ? -1 : 0;
    if (depth < 0) {
      return text;  // [::1]:1,[::2]
    }
  }
  return inside.find_first_of(",\"'") == std::string_view::npos && !Trim(inside).empty() ? text
                                                                                         : inside;
}

}  // namespace

std::string_view Trim(std::string_view text) {
  while (true) {
    const size_t before = text.size();
    text.remove_prefix(std::min(text.find_first_not_of(kSpaces), text.size()));
    text = text.substr(0, text.find_last_not_of(kSpaces) + 1);
    if (text.starts_with(kNoBreakSpace)) {
      text.remove_prefix(kNoBreakSpace.size());
    }
    if (text.ends_with(kNoBreakSpace)) {
      text.remove_suffix(kNoBreakSpace.size());
    }
    if (text.size() == before) {
      return text;
    }
  }
}

std::string_view Unquote(std::string_view text) {
  text = Trim(text);
  if (text.size() < 2 || text.front() != text.back() ||
      kQuotes.find(text.front()) == std::string_view::npos) {
    return text;
  }
  const std::string_view inside = text.substr(1, text.size() - 2);
  return inside.find(text.front()) == std::string_view::npos ? Trim(inside) : text;
}

bool HasOpenQuote(std::string_view text) {
  text = Unquote(text);
  const auto is_at_end = [text](std::string_view quote) {
    return text.starts_with(quote) || text.ends_with(quote);
  };
  return !text.empty() &&
         (kQuotes.find(text.front()) != std::string_view::npos ||
          kQuotes.find(text.back()) != std::string_view::npos ||
          std::any_of(kTypographicQuotes.begin(), kTypographicQuotes.end(), is_at_end));
}

bool IsSameWord(std::string_view a, std::string_view b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](char x, char y) { return ToLower(x) == ToLower(y); });
}

std::vector<std::string> SplitList(std::string_view text) {
  text = InsideArray(Unquote(text));
  std::vector<std::string> items;
  while (!text.empty()) {
    const size_t comma = text.find(',');
    if (const std::string_view item = Unquote(text.substr(0, comma)); !item.empty()) {
      items.emplace_back(item);
    }
    text = comma == std::string_view::npos ? std::string_view() : text.substr(comma + 1);
  }
  return items;
}

std::optional<bool> ParseSwitch(std::string_view text) {
  text = Unquote(text);
  for (const std::string_view word : {"true", "yes", "on", "1"}) {
    if (IsSameWord(text, word)) {
      return true;
    }
  }
  for (const std::string_view word : {"false", "no", "off", "0"}) {
    if (IsSameWord(text, word)) {
      return false;
    }
  }
  return std::nullopt;
}

Reading<int64_t> ParseWhole(std::string_view text) {
  text = Unquote(text);
  const bool is_negative = text.starts_with('-');
  std::string_view rest = text.substr(is_negative ? 1 : 0);
  const std::string digits = TakeDigits(rest);
  const std::optional<int64_t> value = Scale(digits, is_negative ? -1 : 1);
  if (digits.empty() || !rest.empty() || !value.has_value()) {
    return {std::nullopt, WhyNoAmount(text)};
  }
  return {value, ""};
}

Reading<int64_t> ParseMillis(std::string_view text, bool may_lack_unit) {
  return AmountReader(text, kTimes, may_lack_unit).Read();
}

Reading<int64_t> ParseBytes(std::string_view text) {
  return AmountReader(text, kSizes, /*may_lack_unit=*/true).Read();
}

}  // namespace kvorum
