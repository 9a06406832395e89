#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/backup/sha256.h"

namespace kvorum::backup {

// Splits a backup file into parts. The bytes may arrive in pieces of any size. Not thread-safe.
class BackupReader {
 public:
  using PartVisitor = absl::FunctionRef<absl::Status(std::string_view part)>;

  // Calls `visit` with each complete part that passes its checksum. Any error is final, including
  // one from `visit`.
  absl::Status Add(std::string_view bytes, PartVisitor visit);
  // Returns OK if the bytes added so far form a complete file.
  absl::Status Finish() const;

  int64_t size_bytes() const { return size_bytes_; }
  // Returns the SHA-256 from the trailer. REQUIRES: Finish() is OK.
  const std::string& digest() const { return found_digest_; }

 private:
  enum class Place { kMagic, kPart, kEnd, kBehind };

  // Consumes one complete element from the front of `rest`. Returns false if more bytes are needed.
  absl::StatusOr<bool> Step(std::string_view& rest, PartVisitor visit);
  absl::StatusOr<bool> TakePart(std::string_view& rest, PartVisitor visit);
  absl::StatusOr<bool> TakeEnd(std::string_view& rest);
  std::string_view Take(size_t size, std::string_view& rest);

  Place place_ = Place::kMagic;
  std::string buffer_;  // the bytes of an incomplete element
  int64_t size_bytes_ = 0;
  uint32_t crc_ = 0;
  uint64_t part_count_ = 0;
  Sha256 digest_;
  std::string found_digest_;
};

}  // namespace kvorum::backup
