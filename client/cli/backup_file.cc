#include "client/cli/backup_file.h"

#include <fmt/format.h>
#include <malloc.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <memory>
#include <system_error>
#include <utility>

#include "client/cli/output.h"

namespace kvorum::client::cli {
namespace {

constexpr size_t kReadBytes = size_t{256} << 10;

// Converts `status` to the error that a controller would return.
CallError ErrorOf(const std::string& path, const absl::Status& status) {
  return LocalError(static_cast<grpc::StatusCode>(status.code()),
                    Format("{}: {}", path, std::string(status.message())));
}

CallError ReadError(const std::string& path, const char* reason) {
  return LocalError(grpc::StatusCode::INTERNAL, Format("cannot read {}: {}", path, reason));
}

// Passes the file to `loader`, and to `pieces` if that is not null.
Result<InspectedBackup> ScanBackup(std::unique_ptr<BackupScan> loader, const std::string& path,
                                   std::vector<std::string>* pieces) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> opened(
      path == "-" ? nullptr : std::fopen(path.c_str(), "rbe"), &std::fclose);
  std::FILE* const in = path == "-" ? stdin : opened.get();
  if (in == nullptr) {
    return ReadError(path, std::strerror(errno));
  }
  if (::isatty(::fileno(in)) != 0) {
    return ReadError(path, "it is a terminal. Name a file or redirect the input.");
  }
  for (bool is_first = true; std::feof(in) == 0; is_first = false) {
    std::string piece(kReadBytes, '\0');
    piece.resize(std::fread(piece.data(), 1, piece.size(), in));
    if (std::ferror(in) != 0) {
      return ReadError(path, std::strerror(errno));
    }
    if (is_first && piece.empty()) {
      return ReadError(path, "it is empty");
    }
    if (const absl::Status status = loader->Add(piece); !status.ok()) {
      return ErrorOf(path, status);
    }
    if (pieces != nullptr) {
      pieces->push_back(std::move(piece));
    }
  }
  absl::StatusOr<InspectedBackup> backup = loader->Finish();
  return backup.ok() ? Result<InspectedBackup>(*std::move(backup))
                     : Result<InspectedBackup>(ErrorOf(path, backup.status()));
}

}  // namespace

Result<InspectedBackup> ReadBackup(const BackupInspector& inspector, const std::string& path,
                                   std::vector<std::string>* pieces) {
  std::error_code error;
  if (pieces == nullptr || path == "-" || !std::filesystem::is_regular_file(path, error)) {
    return ScanBackup(inspector.ScanContents(), path, pieces);
  }
  // With two passes, the replayed metadata and the bytes are never in memory together.
  Result<InspectedBackup> backup = ScanBackup(inspector.ScanContents(), path, nullptr);
  if (!backup.ok()) {
    return backup;
  }
  ::malloc_trim(0);
  Result<InspectedBackup> again = ScanBackup(inspector.ScanChecksums(), path, pieces);
  if (!again.ok()) {
    return again;
  }
  if (again->digest != backup->digest) {
    return ReadError(path, "it changed while it was being read");
  }
  return backup;
}

std::string SummaryText(const v1::BackupSummary& summary) {
  const v1::BackupHead& head = summary.head();
  return Format("  cluster      {}, generation {:016x}, metadata.version {}\n", head.cluster_id(),
                head.end().generation(), head.metadata_level()) +
         Format("  up to        offset {} in epoch {}, last write {}\n", head.end().offset(),
                head.end().epoch(), TimeText(head.last_append_time_ms())) +
         Format("  made         {}, by node {}\n", TimeText(head.made_ms()), head.node_id()) +
         Format(
             "  holds        {} topics with {} partitions, {} brokers, {} entries, {} configs, "
             "{} quotas, {} ACLs, {} credentials\n",
             summary.topics(), summary.partitions(), summary.brokers(), summary.entries(),
             summary.configs(), summary.quotas(), summary.acls(), summary.credentials()) +
         (summary.tenants() == 0 ? ""
                                 : Format("  tenants      {}, with {} keys\n", summary.tenants(),
                                          summary.tenant_keys())) +
         (summary.kafka_release().empty()
              ? ""
              : Format("  Kafka        release {}\n", summary.kafka_release())) +
         Format("  state hash   {}\n  SHA-256      {}\n  size         {} bytes\n",
                summary.state_hash(), summary.digest(), summary.size_bytes());
}

}  // namespace kvorum::client::cli
