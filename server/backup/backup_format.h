#pragma once

#include <cstddef>
#include <string_view>

namespace kvorum::backup {

// The layout of a backup file, with big-endian integers:
//   magic:   "KVBACKUP"
//   parts:   {size u32, bytes, CRC32C u32 of the sizes and bytes of all parts so far}
//   trailer: {0 u32, number of parts u64, SHA-256 of all preceding bytes}
// The first part is a BackupHead. Every other part holds records, encoded like a snapshot chunk.
// The running checksum lets a reader detect damaged, missing or reordered parts before it uses
// them. A file without the trailer is invalid.
inline constexpr std::string_view kMagic = "KVBACKUP";
inline constexpr size_t kMaxPartBytes = size_t{4} << 20;

}  // namespace kvorum::backup
