#include "storage/rocksdb/committed_row.h"

#include <string>
#include <string_view>

#include "storage/log_verifier.h"
#include "storage/rocksdb/database.h"
#include "storage/rocksdb/key_codec.h"
#include "storage/rocksdb/options.h"
#include "storage/rocksdb/status_convert.h"
#include "storage/types/big_endian.h"

namespace kvorum {

absl::StatusOr<std::optional<OffsetAndEpoch>> LoadCommitted(rocksdb::DB& db,
                                                            rocksdb::ColumnFamilyHandle* family) {
  std::string value;
  const rocksdb::Status status = db.Get(VerifiedRead(), family, ToSlice(kCommittedKey), &value);
  if (!status.ok() && !status.IsNotFound()) {
    return WithRemedy(FromRocksDb(status, "read the committed position"));
  }
  if (value.size() < sizeof(int64_t) + sizeof(int32_t)) {
    return std::optional<OffsetAndEpoch>();
  }
  std::string_view bytes = value;
  const Offset offset(TakeBigEndian<int64_t>(bytes));
  return std::optional(OffsetAndEpoch{offset, Epoch(TakeBigEndian<int32_t>(bytes))});
}

absl::Status AddCommitted(OffsetAndEpoch position, rocksdb::ColumnFamilyHandle* family,
                          rocksdb::WriteBatch& batch) {
  std::string value;
  PutBigEndian<int64_t>(value, position.offset.value());
  PutBigEndian<int32_t>(value, position.epoch.value());
  return FromRocksDb(batch.Put(family, ToSlice(kCommittedKey), value),
                     "write the committed position");
}

}  // namespace kvorum
