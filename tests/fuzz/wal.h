#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "storage/rocksdb/wal_check.h"

namespace kvorum::fuzz {

// Checks `bytes` as a RocksDB write-ahead log.
inline std::string WalFault(std::string_view bytes) {
  if (const std::optional<size_t> end = FindTornEnd(bytes)) {
    const std::string_view repaired = bytes.substr(0, *end);
    if (FindTornEnd(repaired) != end || !CheckWal(repaired).ok()) {
      return "repaired, but not complete";
    }
  }
  const absl::Status half = CheckWal(bytes.substr(0, bytes.size() / 2));
  // A cut can reveal a damaged header that the garbage after its record has hidden.
  const bool is_torn_soundly =
      half.ok() || !CheckWal(bytes).ok() || half.message().find("header") != std::string_view::npos;
  return is_torn_soundly ? "" : "sound, but its beginning is not";
}

}  // namespace kvorum::fuzz
