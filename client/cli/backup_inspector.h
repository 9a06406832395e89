#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/common/tls/stores.h"
#include "kvorum/v1/backup.pb.h"
#include "kvorum/v1/record.pb.h"
#include "kvorum/v1/tenant.pb.h"

namespace kvorum::client::cli {

struct InspectedBackup {
  v1::BackupHead head;
  std::string digest;         // SHA-256
  v1::BackupSummary summary;  // empty if the records were not replayed
  // Only ScanTenant sets these.
  v1::TenantRecord tenant_settings = {};  // without its secret
  v1::TenantStrangerAccess tenant_stranger_access = v1::TENANT_STRANGER_ACCESS_UNSPECIFIED;
  std::vector<v1::TenantContentRecord> tenant_content = {};
};

// Validates one backup file as its bytes arrive. Errors are final. Use from one thread.
class BackupScan {
 public:
  virtual ~BackupScan() = default;
  virtual absl::Status Add(std::string_view bytes) = 0;
  // Fails if the file is incomplete. Call it once, last.
  virtual absl::StatusOr<InspectedBackup> Finish() = 0;
};

struct KraftImportOptions {
  std::vector<std::string> directories;
  std::string properties_file;
  std::optional<int32_t> min_insync_replicas;  // 0: none
  bool drops_delegation_tokens = false;
  bool is_check = false;
  // These are for `kafka recover`.
  bool is_recovery = false;
  std::string listener_name;
  std::vector<std::string> older_backup;  // the pieces of a valid file, or none
  std::optional<int32_t> history_of;
};

struct KraftImport {
  v1::KafkaImportReport report;
  std::string backup;  // the bytes of the file; empty for a check, or if there is an obstacle
};

// Gives the CLI access to the formats of backups and of Kafka's files, which belong to the server.
// server/kvorumctl.cc supplies the implementation, so that no client code depends on server code.
class BackupInspector {
 public:
  virtual ~BackupInspector() = default;
  // Verifies only the framing and the checksums.
  virtual std::unique_ptr<BackupScan> ScanChecksums() const = 0;
  // Also replays the records, with the code that controllers use for a restore.
  virtual std::unique_ptr<BackupScan> ScanContents() const = 0;
  // Verifies the checksums, and keeps only the tenant `name`.
  virtual std::unique_ptr<BackupScan> ScanTenant(const std::string& name) const = 0;
  // Returns true if a file that starts with these bytes claims to be a backup.
  virtual bool IsBackup(std::string_view start) const = 0;
  // Builds a backup from the directories of KRaft controllers. It writes nothing.
  virtual KraftImport ImportKraft(const KraftImportOptions& options) const = 0;
  // Reads the properties file of Kafka's command-line tools. The error holds no secret.
  virtual absl::StatusOr<tls::Credentials> ReadCommandConfig(const std::string& path) const = 0;
};

}  // namespace kvorum::client::cli
