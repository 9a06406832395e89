#include "storage/rocksdb/chunk_store.h"

#include <fmt/format.h>
#include <rocksdb/convenience.h>

#include <memory>
#include <optional>
#include <vector>

#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "storage/log_verifier.h"
#include "storage/rocksdb/database.h"
#include "storage/rocksdb/key_codec.h"
#include "storage/rocksdb/link_fallback_file_system.h"
#include "storage/rocksdb/options.h"
#include "storage/rocksdb/status_convert.h"
#include "storage/types/big_endian.h"

namespace kvorum {
namespace {

constexpr size_t kCrcBytes = 4;

// The row's key is part of the checksum: a chunk under another's key is damage too.
uint32_t ChunkCrc(std::string_view key, std::string_view chunk) {
  return Crc32c(chunk, Crc32c(key));
}

// At the rate of the database, behind what else is written there.
rocksdb::SstFileWriter MakeFile(rocksdb::DB* db) {
  const rocksdb::Options options = db->GetOptions();
  return rocksdb::SstFileWriter(rocksdb::EnvOptions(options), options, db->DefaultColumnFamily(),
                                /*invalidate_page_cache=*/false, rocksdb::Env::IO_LOW);
}

}  // namespace

ChunkWriter::ChunkWriter(rocksdb::DB* db, int64_t serial)
    : db_(db),
      serial_(serial),
      path_(fmt::format("{}/{}{}", db->GetName(), serial, kUnfinishedSuffix)),
      file_(MakeFile(db)) {}

ChunkWriter::~ChunkWriter() {
  if (count_ > 0) {
    db_->GetEnv()->DeleteFile(path_).PermitUncheckedError();  // taken over, it has another name
  }
}

absl::Status ChunkWriter::Add(std::string_view chunk) {
  const std::string key = ChunkKey(serial_, count_);
  std::string row;
  row.reserve(kCrcBytes + chunk.size());
  PutBigEndian<uint32_t>(row, ChunkCrc(key, chunk));
  row += chunk;
  rocksdb::Status status = count_ == 0 ? file_.Open(path_) : rocksdb::Status::OK();
  ++count_;
  if (status.ok()) {
    status = file_.Put(key, row);
  }
  return FromRocksDb(status, "write a chunk of a snapshot");
}

absl::Status ChunkWriter::Finish() {
  if (count_ == 0) {
    return absl::OkStatus();  // a table file holds something
  }
  KVORUM_RETURN_IF_ERROR(FromRocksDb(file_.Finish(), "write a snapshot"));
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.write_global_seqno = false;  // the file stays as it was synced
  return FromRocksDb(db_->IngestExternalFile({path_}, options), "take over a snapshot's file");
}

absl::StatusOr<std::set<int64_t>> ChunkStore::Serials() const {
  std::set<int64_t> serials;
  const std::unique_ptr<rocksdb::Iterator> it(db_->NewIterator(VerifiedRead()));
  it->SeekToFirst();
  while (it->Valid()) {
    const std::optional<int64_t> serial = ParseChunkSerial(View(it->key()));
    if (!serial.has_value()) {
      return WithRemedy(MakeError(ErrorReason::CORRUPT_LOG,
                                  fmt::format("a chunk key of {} bytes", it->key().size())));
    }
    serials.insert(*serial);
    it->Seek(EndOfChunks(*serial));
  }
  KVORUM_RETURN_IF_ERROR(WithRemedy(FromRocksDb(it->status(), "read the chunks of snapshots")));
  return serials;
}

absl::Status ChunkStore::RemoveUnfinished() {
  std::vector<std::string> names;
  const std::string& directory = db_->GetName();
  KVORUM_RETURN_IF_ERROR(FromRocksDb(db_->GetEnv()->GetChildren(directory, &names),
                                     fmt::format("list {}", directory)));
  for (const std::string& name : names) {
    if (name.ends_with(kUnfinishedSuffix)) {
      KVORUM_RETURN_IF_ERROR(FromRocksDb(db_->GetEnv()->DeleteFile(directory + "/" + name),
                                         fmt::format("remove {}/{}", directory, name)));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> ChunkStore::Get(int64_t serial, int64_t index) const {
  const std::string key = ChunkKey(serial, index);
  std::string row;
  const rocksdb::Status status = db_->Get(VerifiedRead(), key, &row);
  KVORUM_RETURN_IF_ERROR(FromRocksDb(status, fmt::format("read chunk {}", index)));
  std::string_view in(row);
  if (in.size() < kCrcBytes) {
    return MakeError(ErrorReason::CORRUPT_LOG, fmt::format("chunk {}: {} bytes", index, in.size()));
  }
  const auto crc = TakeBigEndian<uint32_t>(in);
  bool is_sound = ChunkCrc(key, in) == crc;
  KVORUM_MUTANT(R48b, is_sound = true);
  if (!is_sound) {
    return MakeError(ErrorReason::CORRUPT_LOG, fmt::format("chunk {} fails its checksum", index));
  }
  row.erase(0, kCrcBytes);
  return row;
}

absl::Status ChunkStore::Remove(int64_t serial) {
  const std::string begin = ChunkKey(serial, 0);
  const std::string end = EndOfChunks(serial);
  const rocksdb::Slice begin_slice(begin);
  const rocksdb::Slice end_slice(end);
  // A snapshot fills a file of its own, which goes at once.
  KVORUM_RETURN_IF_ERROR(
      FromRocksDb(rocksdb::DeleteFilesInRange(db_, db_->DefaultColumnFamily(), &begin_slice,
                                              &end_slice, /*include_end=*/false),
                  "remove the chunks of a snapshot"));
  // Older releases wrote several into one.
  const std::unique_ptr<rocksdb::Iterator> it(db_->NewIterator(VerifiedRead()));
  it->Seek(begin_slice);
  if (!it->Valid() || ParseChunkSerial(View(it->key())) != serial) {
    return absl::OkStatus();
  }
  return FromRocksDb(db_->DeleteRange(UnloggedWrite(), db_->DefaultColumnFamily(), begin, end),
                     "remove the chunks of a snapshot");
}

}  // namespace kvorum
