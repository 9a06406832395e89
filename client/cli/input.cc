#include "client/cli/input.h"

#include <fmt/format.h>

#include <array>
#include <fstream>
#include <iostream>

#include "client/common/text/text_decoder.h"

namespace kvorum::client::cli {

Reading<std::string> ReadBytes(const std::string& path) {
  std::ifstream file;
  if (path != "-") {
    file.open(path, std::ios::binary);
  }
  std::istream& in = path == "-" ? std::cin : file;
  std::string bytes;
  for (std::array<char, 65536> piece; in.read(piece.data(), piece.size()).gcount() > 0;) {
    if (bytes.size() + in.gcount() > kMaxInputBytes) {
      return {std::nullopt, fmt::format("{} has more than {} MiB", path, kMaxInputBytes >> 20)};
    }
    bytes.append(piece.data(), in.gcount());
  }
  return in.eof() ? Reading<std::string>{std::move(bytes), ""}
                  : Reading<std::string>{std::nullopt, fmt::format("cannot read {}", path)};
}

Reading<std::string> ReadText(const std::string& path) {
  const Reading<std::string> bytes = ReadBytes(path);
  if (!bytes.value.has_value()) {
    return bytes;
  }
  Reading<std::string> text = DecodeText(*bytes.value);
  text.why = text.value.has_value() ? "" : fmt::format("{}: {}", path, text.why);
  return text;
}

Reading<std::string> ReadFirstLine(const std::string& path) {
  Reading<std::string> text = ReadText(path);
  if (text.value.has_value()) {
    text.value = std::string(FirstLine(*text.value));
    if (text.value->empty()) {
      return {std::nullopt, fmt::format("the first line of {} is empty", path)};
    }
  }
  return text;
}

std::string WithoutUnit(std::string_view name, const std::string& value) {
  const bool is_time = name.ends_with(".ms");
  if (name.starts_with("custom.") || (!is_time && name.find("byte") == std::string_view::npos)) {
    return value;
  }
  const Reading<int64_t> amount =
      is_time ? ParseMillis(value, /*may_lack_unit=*/true) : ParseBytes(value);
  return amount.value.has_value() ? fmt::format("{}", *amount.value) : value;
}

std::optional<int32_t> ParseId(std::string_view text) {
  const std::optional<int64_t> number = ParseWhole(text).value;
  return number.has_value() && *number >= 0 && *number <= INT32_MAX
             ? std::optional(static_cast<int32_t>(*number))
             : std::nullopt;
}

std::optional<std::vector<int32_t>> ParseIds(std::string_view text) {
  std::vector<int32_t> ids;
  for (const std::string& item : SplitList(text)) {
    const std::optional<int32_t> id = ParseId(item);
    if (!id.has_value()) {
      return std::nullopt;
    }
    ids.push_back(*id);
  }
  return ids.empty() ? std::nullopt : std::optional(std::move(ids));
}

}  // namespace kvorum::client::cli
