#pragma once

#include <rocksdb/env.h>

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace kvorum {

// RocksDB takes some damage in the middle of a write-ahead log for its end and drops what follows:
// a flipped bit in a fragment's type that makes it look recycled, a length that points behind the
// file. This check runs before RocksDB opens and finds the records behind such a place.
//
// Every write is synced before the next one begins (CommitThread, SyncedWrite). So the unreadable
// end that a crash leaves belongs to one write, the last; if another record begins behind it, it
// had been synced, and the log is damaged.

// OK for a log that is readable to its end, or to its last write. DataLoss / CORRUPT_LOG otherwise.
absl::Status CheckWal(std::string_view bytes);

// Returns the end of the last complete record, if only zeros or the remains of one interrupted
// write follow it. Any subset of that write's sectors can still be zero, and the file can end
// within it. Returns nullopt if no crash explains the bytes (storage rule R8).
std::optional<size_t> FindTornEnd(std::string_view bytes);

struct CheckedWal {
  size_t size = 0;
  size_t end = 0;              // RocksDB must not read further
  bool is_repairable = false;  // the log is the newest, and `end` is the result of FindTornEnd
  size_t torn_bytes = 0;       // after `end`, without the zeros at the end of the file
};
using CheckedWals = std::map<std::string, CheckedWal>;  // by path

// Checks all write-ahead logs in `directory` and names the one that fails. Blocking.
absl::StatusOr<CheckedWals> CheckWals(rocksdb::Env* env, const std::string& directory);

// Truncates the newest log to its last complete record, syncs it, and logs a torn write that it has
// removed. This must precede the creation of the next log, because an older log must not be torn.
// The caller must have held the database's lock since CheckWals. Blocking.
absl::Status RepairNewestWal(rocksdb::Env* env, CheckedWals& wals);

// Checks the current manifest, which has the same format. If RocksDB took damage for its end, it
// would open an earlier state and delete the newer table files.
absl::Status CheckRocksDbManifest(rocksdb::Env* env, const std::string& directory);

// Returns the position of the first fragment whose type claims a recycled file, or the size of
// `bytes` if there is none. Kvorum never recycles files, so such a fragment is damaged.
size_t FindRecycledFragment(std::string_view bytes);

}  // namespace kvorum
