#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/backup.pb.h"
#include "server/backup/backup_reader.h"
#include "server/metadata/metadata_delta.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::backup {

// A backup that was read completely and whose records replay to the state hash in its header.
struct Backup {
  v1::BackupHead head;
  std::string digest;  // the SHA-256 that identifies the backup
  int64_t size_bytes = 0;
  std::shared_ptr<const MetadataImage> image;
};

// Returns a human-readable summary of the contents.
v1::BackupSummary Summarize(const Backup& backup);

// Parses the header of a backup file. Returns UNSUPPORTED_VERSION if this release cannot read the
// rest.
absl::StatusOr<v1::BackupHead> ReadHead(std::string_view first_part);

// Replays a backup file as its bytes arrive. Errors are final: INVALID_REQUEST for an invalid or
// incomplete backup, and UNSUPPORTED_VERSION for one from a newer release. Not thread-safe.
class BackupLoader {
 public:
  BackupLoader() : delta_(*MetadataImage::Empty()) {}

  absl::Status Add(std::string_view bytes);
  // Returns the loaded backup. Must be called once, as the last call.
  absl::StatusOr<Backup> Finish();

 private:
  absl::Status AddPart(std::string_view part);

  BackupReader reader_;
  std::optional<v1::BackupHead> head_;
  MetadataDelta delta_;
};

}  // namespace kvorum::backup
