#pragma once

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <optional>

#include "absl/status/statusor.h"
#include "server/base/ids.h"

// The row of StorageWrite::committed (storage rule R7): {offset i64, epoch i32}, big-endian.
namespace kvorum {

// Returns nullopt if no position was stored.
absl::StatusOr<std::optional<OffsetAndEpoch>> LoadCommitted(rocksdb::DB& db,
                                                            rocksdb::ColumnFamilyHandle* family);

absl::Status AddCommitted(OffsetAndEpoch position, rocksdb::ColumnFamilyHandle* family,
                          rocksdb::WriteBatch& batch);

}  // namespace kvorum
