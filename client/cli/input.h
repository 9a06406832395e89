#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {

inline constexpr size_t kMaxInputBytes = size_t{256} << 20;

// The bytes of a file, at most kMaxInputBytes; "-": of standard input.
Reading<std::string> ReadBytes(const std::string& path);

// A file that people edit, as UTF-8 without a byte-order mark. `why` names the file.
Reading<std::string> ReadText(const std::string& path);

// The first line of such a file; an empty one is refused.
Reading<std::string> ReadFirstLine(const std::string& path);

// The value of a config or quota whose name ends in ".ms" or has "byte" in it, without its unit:
// 7d, 1GiB. Others, and what is no such amount, stay as they are.
std::string WithoutUnit(std::string_view name, const std::string& value);

// A number from 0: of a broker, a partition.
std::optional<int32_t> ParseId(std::string_view text);

// "1,2,3"; nullopt: malformed, or nothing.
std::optional<std::vector<int32_t>> ParseIds(std::string_view text);

}  // namespace kvorum::client::cli
