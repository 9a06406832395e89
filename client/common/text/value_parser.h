#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum {

// A value, or why the text has none: for the end of a message. An empty `why`: it is nothing like
// one.
template <typename T>
struct Reading {
  std::optional<T> value;
  std::string why;
};

// Without spaces, tabs, line ends and no-break spaces around it.
std::string_view Trim(std::string_view text);

// Trimmed, and without the pair of quotes that an env file or a second shell leaves around a value.
std::string_view Unquote(std::string_view text);

// True if a quote stands at one end only, or is a typographic one: nobody can say what was meant.
bool HasOpenQuote(std::string_view text);

// The same letters, whatever their case (ASCII).
bool IsSameWord(std::string_view a, std::string_view b);

// Items between commas, trimmed and without quotes; empty ones are left out. Also an array:
// ["a", "b"].
std::vector<std::string> SplitList(std::string_view text);

// true, yes, on, 1; false, no, off, 0.
std::optional<bool> ParseSwitch(std::string_view text);

// A decimal number: 010 is ten, 1_000 a thousand.
Reading<int64_t> ParseWhole(std::string_view text);

// Milliseconds of "9s", "1.5h" or "1h30m". A number alone is of milliseconds, if `may_lack_unit`.
Reading<int64_t> ParseMillis(std::string_view text, bool may_lack_unit);

// Bytes of "20MiB", or of a number alone.
Reading<int64_t> ParseBytes(std::string_view text);

}  // namespace kvorum
