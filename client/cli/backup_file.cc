#include "client/cli/backup_file.h"

#include <fmt/core.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <iostream>
#include <utility>

#include "client/cli/output.h"

namespace kvorum::client::cli {
namespace {

constexpr size_t kReadBytes = size_t{256} << 10;

// As a controller would say it.
CallError ErrorOf(const std::string& path, const absl::Status& status) {
  return LocalError(static_cast<grpc::StatusCode>(status.code()),
                    Format("{}: {}", path, std::string(status.message())));
}

}  // namespace

std::string ReadInPieces(const std::string& path,
                         const std::function<bool(std::string_view piece)>& take) {
  std::ifstream file;
  if (path != "-") {
    errno = 0;
    file.open(path, std::ios::binary);
    if (!file || file.peek() == std::char_traits<char>::eof()) {
      return Format("cannot read {}: {}", path, errno != 0 ? std::strerror(errno) : "it is empty");
    }
  }
  std::istream& in = path == "-" ? std::cin : file;
  std::string piece(kReadBytes, '\0');
  do {
    in.read(piece.data(), static_cast<std::streamsize>(piece.size()));
  } while (take(std::string_view(piece).substr(0, static_cast<size_t>(in.gcount()))) && in);
  return in.bad() ? Format("cannot read {}", path) : "";
}

Result<InspectedBackup> ReadBackup(const BackupInspector& inspector, const std::string& path) {
  const std::unique_ptr<BackupScan> loader = inspector.ScanContents();
  absl::Status status;
  const std::string fault = ReadInPieces(path, [&](std::string_view piece) {
    status = loader->Add(piece);
    return status.ok();
  });
  if (!fault.empty()) {
    return LocalError(grpc::StatusCode::INTERNAL, fault);
  }
  if (!status.ok()) {
    return ErrorOf(path, status);
  }
  absl::StatusOr<InspectedBackup> backup = loader->Finish();
  return backup.ok() ? Result<InspectedBackup>(*std::move(backup))
                     : Result<InspectedBackup>(ErrorOf(path, backup.status()));
}

std::string SummaryText(const v1::BackupSummary& summary) {
  const v1::BackupHead& head = summary.head();
  return Format("  cluster      {}, generation {:016x}, metadata.version {}\n", head.cluster_id(),
                head.end().generation(), head.metadata_level()) +
         Format("  up to        offset {}, last commit {}\n", head.end().offset(),
                TimeText(head.last_append_time_ms())) +
         Format("  made         {}, by node {}\n", TimeText(head.made_ms()), head.node_id()) +
         Format(
             "  holds        {} topics with {} partitions, {} brokers, {} entries, {} configs, "
             "{} quotas, {} ACLs, {} credentials\n",
             summary.topics(), summary.partitions(), summary.brokers(), summary.entries(),
             summary.configs(), summary.quotas(), summary.acls(), summary.credentials()) +
         Format("  state hash   {}\n  SHA-256      {}\n  size         {} bytes\n",
                summary.state_hash(), summary.digest(), summary.size_bytes());
}

}  // namespace kvorum::client::cli
