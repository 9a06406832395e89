#pragma once

#include <fmt/format.h>

#include <string>
#include <string_view>

#include "client/common/text/value_parser.h"

namespace kvorum::fuzz {

// Checks the parsers of numbers, durations, sizes, booleans and lists.
inline std::string AmountsFault(std::string_view bytes) {
  const auto is_read_again = [bytes](const auto& parse, std::string_view unit) {
    const Reading<int64_t> amount = parse(bytes);
    return !amount.value.has_value() ||
           parse(fmt::format("{}{}", *amount.value, unit)).value == amount.value;
  };
  const auto time = [](std::string_view text) { return ParseMillis(text, /*may_lack_unit=*/true); };
  if (!is_read_again(ParseWhole, "") || !is_read_again(ParseBytes, "B") ||
      !is_read_again(time, "ms")) {
    return "an amount means something else once it is written again";
  }
  if (const auto exact = ParseMillis(bytes, /*may_lack_unit=*/false);
      exact.value.has_value() && exact.value != time(bytes).value) {
    return "a time with its unit has two readings";
  }
  if (ParseSwitch(bytes).has_value() && bytes.size() < 1) {
    return "nothing is a switch";
  }
  for (const std::string& item : SplitList(bytes)) {
    if (item.empty() || Trim(item) != item || item.find(',') != std::string::npos) {
      return "an item of a list is none";
    }
  }
  return "";
}

}  // namespace kvorum::fuzz
