#pragma once

#include <string>
#include <string_view>

#include "storage/rocksdb/wal_check.h"

namespace kvorum::fuzz {

// Checks `bytes` as a RocksDB write-ahead log.
inline std::string WalFault(std::string_view bytes) {
  const bool is_torn_soundly =
      !CheckWal(bytes).ok() || CheckWal(bytes.substr(0, bytes.size() / 2)).ok();
  return is_torn_soundly ? "" : "sound, but its beginning is not";
}

}  // namespace kvorum::fuzz
