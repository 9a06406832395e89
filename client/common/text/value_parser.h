#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum {

// A parsed value, or a reason that can be appended to an error message. `why` can be empty on
// failure if there is no specific reason.
template <typename T>
struct Reading {
  std::optional<T> value;
  std::string why;
};

// Removes surrounding spaces, tabs, line endings and no-break spaces.
std::string_view Trim(std::string_view text);

// Trims `text` and removes a pair of quotes, such as an env file or a nested shell leaves behind.
std::string_view Unquote(std::string_view text);

// Returns true if `text` has an unmatched or typographic quote, which makes it ambiguous.
bool HasOpenQuote(std::string_view text);

// Returns true if `a` and `b` are equal, ignoring ASCII case.
bool IsSameWord(std::string_view a, std::string_view b);

// Splits a comma-separated list or an array such as ["a", "b"]. Items are trimmed and unquoted, and
// empty items are dropped.
std::vector<std::string> SplitList(std::string_view text);

// Parses true, yes, on or 1 as true, and false, no, off or 0 as false.
std::optional<bool> ParseSwitch(std::string_view text);

// Parses a decimal integer. For example, 010 is ten and 1_000 is one thousand.
Reading<int64_t> ParseWhole(std::string_view text);

// Parses a duration such as "9s", "1.5h" or "1h30m" into milliseconds. If `may_lack_unit` is true,
// a plain number means milliseconds.
Reading<int64_t> ParseMillis(std::string_view text, bool may_lack_unit);

// Parses a size such as "20MiB", or a plain number of bytes.
Reading<int64_t> ParseBytes(std::string_view text);

}  // namespace kvorum
