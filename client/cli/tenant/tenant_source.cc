#include "client/cli/tenant/tenant_source.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include <cerrno>
#include <functional>
#include <set>
#include <system_error>
#include <utility>

#include "client/cli/backup_inspector.h"

namespace kvorum::client::cli {
namespace {

bool IsStreamPath(const std::string& path) {
  struct stat status{};
  return path == "-" || (::stat(path.c_str(), &status) == 0 && S_ISFIFO(status.st_mode));
}

// Passes the input to `take` in pieces, and decompresses it if it is in gzip. Only the last piece
// is short. Returns why the input cannot be read or `take` has refused it, or an empty string.
std::string ReadPlainOrGzip(const std::string& path,
                            const std::function<absl::Status(std::string_view)>& take) {
  constexpr unsigned kPieceBytes = 256 << 10;
  if (path == "-" && ::isatty(STDIN_FILENO) != 0) {
    return "the input is a terminal. Name a file or redirect the input";
  }
  const int fd = path == "-" ? ::dup(STDIN_FILENO) : ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const std::unique_ptr<gzFile_s, int (*)(gzFile)> file(::gzdopen(fd, "rb"), &::gzclose);
  if (file == nullptr) {
    return fmt::format("cannot read {}: {}", path, std::generic_category().message(errno));
  }
  std::string piece(kPieceBytes, '\0');
  int error = Z_OK;
  while (true) {
    const int size = ::gzread(file.get(), piece.data(), kPieceBytes);
    ::gzerror(file.get(), &error);  // zlib 1.3.2 forgets a truncation at the next read
    if (size <= 0 || error != Z_OK) {
      break;
    }
    if (const absl::Status status = take({piece.data(), static_cast<size_t>(size)}); !status.ok()) {
      return fmt::format("{}: {}", path, std::string(status.message()));
    }
  }
  if (error == Z_ERRNO) {
    return fmt::format("cannot read {}: {}", path, std::generic_category().message(errno));
  }
  return error == Z_OK ? "" : path + " is a truncated or damaged gzip file. Use another copy";
}

}  // namespace

std::string TenantSource::Load(const CommandContext& context, const std::string& path,
                               const std::string& tenant) {
  if (IsStreamPath(path)) {
    return LoadStream(context, path, tenant);
  }
  Reading<std::unique_ptr<MappedFile>> file = MappedFile::Open(path);
  if (!file.value) {
    return file.why;
  }
  const std::string_view bytes = (*file.value)->bytes();
  if (bytes.starts_with("\x1f\x8b") || context.backups->IsBackup(bytes)) {
    return LoadStream(context, path, tenant);
  }
  mapped_ = *std::move(file.value);
  return ParseSnapshot(path, bytes);
}

std::string TenantSource::LoadStream(const CommandContext& context, const std::string& path,
                                     const std::string& tenant) {
  std::unique_ptr<BackupScan> scan;
  const std::string problem = ReadPlainOrGzip(path, [&](std::string_view piece) {
    if (scan == nullptr && streamed_.empty() && context.backups->IsBackup(piece)) {
      scan = context.backups->ScanTenant(tenant);
    }
    if (scan != nullptr) {
      return scan->Add(piece);
    }
    streamed_ += piece;
    return absl::OkStatus();
  });
  if (!problem.empty()) {
    return problem;
  }
  if (scan == nullptr) {
    return ParseSnapshot(path, streamed_);
  }
  absl::StatusOr<InspectedBackup> backup = scan->Finish();
  if (!backup.ok()) {
    return fmt::format("{}: {}", path, std::string(backup.status().message()));
  }
  saved_settings_ = std::move(backup->tenant_settings);
  stranger_access_ = backup->tenant_stranger_access;
  Take(saved_settings_->revision(), std::move(backup->tenant_content));
  return "";
}

std::string TenantSource::ParseSnapshot(const std::string& path, std::string_view bytes) {
  absl::StatusOr<etcd_snapshot::Snapshot> snapshot = etcd_snapshot::Read(bytes);
  if (!snapshot.ok()) {
    return (path == "-" ? "the input" : path) + " " + std::string(snapshot.status().message());
  }
  snapshot_ = *std::move(snapshot);
  stranger_access_ = snapshot_.is_authentication_on ? v1::TENANT_STRANGER_ACCESS_NONE
                                                    : v1::TENANT_STRANGER_ACCESS_WRITE;
  return "";
}

std::string TenantSource::TakeSnapshot(const std::string& name, std::string bytes) {
  streamed_ = std::move(bytes);
  return ParseSnapshot(name, streamed_);
}

void TenantSource::Take(int64_t revision, std::vector<v1::TenantContentRecord> content) {
  content_ = std::move(content);
  snapshot_.revision = revision;
  snapshot_.has_hash = true;
  for (const v1::TenantContentRecord& part : content_) {
    for (const v1::TenantLeaseRecord& lease : part.leases()) {
      snapshot_.leases.push_back({lease.lease_id(), lease.ttl_seconds()});
    }
    for (const v1::TenantKey& key : part.keys()) {
      snapshot_.keys.push_back({key.key(), key.value(), key.create_revision(), key.mod_revision(),
                                key.version(), key.lease()});
    }
  }
}

void TenantSource::KeepPrefix(std::string_view prefix) {
  std::erase_if(snapshot_.keys, [&](const auto& key) { return !key.key.starts_with(prefix); });
  std::set<int64_t> used;
  for (const etcd_snapshot::Key& key : snapshot_.keys) {
    used.insert(key.lease);
  }
  std::erase_if(snapshot_.leases, [&](const auto& lease) { return !used.contains(lease.id); });
  snapshot_.users.clear();
  snapshot_.roles.clear();
}

}  // namespace kvorum::client::cli
