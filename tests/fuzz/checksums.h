#pragma once

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/base/crc32c.h"
#include "storage/types/big_endian.h"

namespace kvorum::fuzz {

// A fuzzer cannot guess a checksum, so parsers also get each input with its checksum corrected.

inline void Overwrite(std::string& bytes, size_t at, uint32_t value) {
  std::string number;
  PutBigEndian(number, value);
  bytes.replace(at, number.size(), number);
}

// Returns the `key=value` lines of `text`, followed by a line with their correct checksum.
inline std::string WithChecksumLine(std::string_view text) {
  std::string lines(text.substr(0, text.rfind("crc32c=")));
  lines += lines.ends_with('\n') ? "" : "\n";
  return lines + fmt::format("crc32c={:08x}\n", Crc32c(lines));
}

}  // namespace kvorum::fuzz
