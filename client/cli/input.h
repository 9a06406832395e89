#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {

inline constexpr size_t kMaxInputBytes = size_t{256} << 20;

// Reads a file of at most kMaxInputBytes, or standard input if `path` is "-".
Reading<std::string> ReadBytes(const std::string& path);

// Reads a text file and returns it as UTF-8 without a byte-order mark. Errors name the file.
Reading<std::string> ReadText(const std::string& path);

// Returns the first line of a text file. Fails if that line is empty.
Reading<std::string> ReadFirstLine(const std::string& path);

// Converts a value such as 7d or 1GiB to a plain number if the config or quota name ends in ".ms"
// or contains "byte". Returns all other values unchanged.
std::string WithoutUnit(std::string_view name, const std::string& value);

// Parses a non-negative broker id or partition index.
std::optional<int32_t> ParseId(std::string_view text);

// Parses a list such as "1,2,3". Returns nullopt if it is malformed or empty.
std::optional<std::vector<int32_t>> ParseIds(std::string_view text);

}  // namespace kvorum::client::cli
