#pragma once

#include <fmt/format.h>

#include <string>
#include <string_view>
#include <type_traits>

namespace kvorum::client {

// `text`, which may be anybody's, as one line that a terminal shows and does not obey. UTF-8 stays
// as it is; control characters, what hides or turns text around, and bytes that are no UTF-8 become
// "\x0a" and so on.
std::string PlainText(std::string_view text);

// The same in double quotes, with those and '\' escaped.
std::string QuotedText(std::string_view text);

// As a JSON string, quotes included.
std::string JsonString(std::string_view text);

// What Format puts in place of a T.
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

// fmt::format for people: the texts among `args` may be anybody's and are shown as PlainText, so
// that only `format` begins lines.
template <typename... Args>
std::string Format(fmt::format_string<Shown<Args>...> format, const Args&... args) {
  // make_format_args takes only named values.
  return [&format](const auto&... shown) {
    return fmt::vformat(fmt::string_view(format), fmt::make_format_args(shown...));
  }(Show(args)...);
}

}  // namespace kvorum::client
