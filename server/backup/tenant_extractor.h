#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/backup.pb.h"
#include "kvorum/v1/record.pb.h"
#include "server/backup/backup_reader.h"

namespace kvorum::backup {

struct ExtractedTenant {
  v1::BackupHead head;
  v1::TenantRecord settings;
  std::vector<v1::TenantContentRecord> content;  // with the keys in order
};

// Takes one tenant out of a backup file as its bytes arrive. It verifies all checksums, but replays
// nothing, so it holds no other tenant. Errors are final. Not thread-safe.
class TenantExtractor {
 public:
  explicit TenantExtractor(std::string name) : name_(std::move(name)) {}

  absl::Status Add(std::string_view bytes);
  // Fails if the file is incomplete, or lacks the tenant. Must be called once, as the last call.
  absl::StatusOr<ExtractedTenant> Finish();

 private:
  absl::Status AddPart(std::string_view part);
  void AddRecord(const v1::MetadataRecord& record);

  const std::string name_;
  BackupReader reader_;
  bool has_head_ = false;
  ExtractedTenant tenant_;  // its id is 0 until it is found
};

}  // namespace kvorum::backup
