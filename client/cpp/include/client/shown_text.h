#pragma once

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <type_traits>

namespace kvorum::client {

// Returns untrusted `text` as one line that is safe to print on a terminal. Valid UTF-8 is kept.
// Control characters, invisible or reordering characters and invalid bytes are escaped, as in
// "\x0a".
std::string PlainText(std::string_view text);

// Like PlainText, but adds double quotes and escapes '"' and '\'.
std::string QuotedText(std::string_view text);

// Returns `text` as a JSON string, including the quotes.
std::string JsonString(std::string_view text);

// The type that Format substitutes for an argument of type T.
template <typename T>
using Shown = std::conditional_t<std::is_convertible_v<const T&, std::string_view>, std::string, T>;

template <typename T>
decltype(auto) Show(const T& value) {
  if constexpr (std::is_convertible_v<const T&, std::string_view>) {
    return PlainText(value);
  } else {
    return (value);
  }
}

// Like fmt::format, but passes string arguments through PlainText because they are untrusted. Only
// `format` can therefore start a new line.
template <typename... Args>
std::string Format(fmt::format_string<Shown<Args>...> format, const Args&... args) {
  // make_format_args takes only named values.
  return [&format](const auto&... shown) {
    return fmt::vformat(fmt::string_view(format), fmt::make_format_args(shown...));
  }(Show(args)...);
}

}  // namespace kvorum::client
