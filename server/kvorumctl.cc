// The entry point of kvorumctl. It is here because the CLI reads backups with the server's code.

#include <chrono>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/backup_inspector.h"
#include "client/cli/caught_signals.h"
#include "client/cli/connection.h"
#include "client/cli/run_cli.h"
#include "client/flags/standard_streams.h"
#include "server/backup/backup.h"
#include "server/backup/backup_format.h"
#include "server/backup/tenant_extractor.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/kafka/kraft_files/import.h"
#include "server/kafka/properties/listener_security.h"
#include "server/metadata/tenants/strangers.h"

namespace kvorum::client::cli {
namespace {

class ChecksumScan final : public BackupScan {
 public:
  absl::Status Add(std::string_view bytes) override {
    return reader_.Add(bytes, [this](std::string_view part) -> absl::Status {
      if (!std::exchange(has_head_, true)) {
        KVORUM_ASSIGN_OR_RETURN(head_, backup::ReadHead(part));
      }
      return absl::OkStatus();
    });
  }
  absl::StatusOr<InspectedBackup> Finish() override {
    KVORUM_RETURN_IF_ERROR(reader_.Finish());
    return InspectedBackup{.head = head_, .digest = reader_.digest()};
  }

 private:
  backup::BackupReader reader_;
  bool has_head_ = false;
  v1::BackupHead head_;
};

class ContentScan final : public BackupScan {
 public:
  absl::Status Add(std::string_view bytes) override { return loader_.Add(bytes); }
  absl::StatusOr<InspectedBackup> Finish() override {
    KVORUM_ASSIGN_OR_RETURN(const backup::Backup loaded, loader_.Finish());
    return InspectedBackup{loaded.head, loaded.digest, backup::Summarize(loaded)};
  }

 private:
  backup::BackupLoader loader_;
};

class TenantScan final : public BackupScan {
 public:
  explicit TenantScan(const std::string& name) : extractor_(name) {}

  absl::Status Add(std::string_view bytes) override { return extractor_.Add(bytes); }
  absl::StatusOr<InspectedBackup> Finish() override {
    KVORUM_ASSIGN_OR_RETURN(backup::ExtractedTenant tenant, extractor_.Finish());
    tenant.settings.clear_secret();
    return InspectedBackup{.head = tenant.head,
                           .tenant_settings = tenant.settings,
                           .tenant_stranger_access = tenants::StrangerAccessOf(tenant.settings),
                           .tenant_content = std::move(tenant.content)};
  }

 private:
  backup::TenantExtractor extractor_;
};

class ServerBackupInspector final : public BackupInspector {
 public:
  std::unique_ptr<BackupScan> ScanChecksums() const override {
    return std::make_unique<ChecksumScan>();
  }
  std::unique_ptr<BackupScan> ScanContents() const override {
    return std::make_unique<ContentScan>();
  }
  std::unique_ptr<BackupScan> ScanTenant(const std::string& name) const override {
    return std::make_unique<TenantScan>(name);
  }
  bool IsBackup(std::string_view start) const override { return start.starts_with(backup::kMagic); }
  KraftImport ImportKraft(const KraftImportOptions& options) const override {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    kafka::ImportResult result = kafka::ImportKraft(
        {.directories = options.directories,
         .properties_file = options.properties_file,
         .choices = {options.min_insync_replicas, options.drops_delegation_tokens},
         .is_check = options.is_check,
         .now_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count(),
         .is_recovery = options.is_recovery,
         .listener_name = options.listener_name,
         .older_backup = options.older_backup,
         .history_of = options.history_of});
    return {std::move(result.report), std::move(result.backup)};
  }
  absl::StatusOr<tls::Credentials> ReadCommandConfig(const std::string& path) const override {
    absl::StatusOr<tls::Credentials> credentials = kafka::ReadClientCredentials(path);
    return credentials.ok() ? credentials
                            : absl::InvalidArgumentError(MessageOf(credentials.status()));
  }
};

}  // namespace
}  // namespace kvorum::client::cli

int main(int argc, char** argv) {
  namespace cli = kvorum::client::cli;
  cli::PrepareOutput();
  cli::SilenceGrpcLog();
  const std::vector<std::string> args(argv + 1, argv + argc);
  const cli::ServerBackupInspector backups;
  const cli::ExitCode code = cli::RunCli(args, std::cout, std::cerr, &backups);
  cli::RaiseDeferredInterrupt();
  return static_cast<int>(code);
}
