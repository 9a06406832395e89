#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/cli/cli.h"
#include "client/cli/tenant/mapped_file.h"
#include "client/common/etcd_snapshot/reader.h"
#include "kvorum/v1/record.pb.h"
#include "kvorum/v1/tenant.pb.h"

namespace kvorum::client::cli {

// The keys and leases that an import or an export moves. It owns the bytes that its snapshot
// borrows.
class TenantSource {
 public:
  TenantSource() = default;
  TenantSource(const TenantSource&) = delete;
  TenantSource& operator=(const TenantSource&) = delete;

  // Reads and verifies all of an etcd snapshot, or of a backup, from which it takes `tenant`. Both
  // can be in gzip. `path` is a file, a pipe, or "-" for standard input. Returns why it cannot be
  // read, or an empty string. Call this or one of the next two once.
  std::string Load(const CommandContext& context, const std::string& path,
                   const std::string& tenant);
  // Takes content whose keys are in order.
  void Take(int64_t revision, std::vector<v1::TenantContentRecord> content);
  // Verifies and takes the bytes of an etcd snapshot. Errors call it `name`.
  std::string TakeSnapshot(const std::string& name, std::string bytes);

  // Records that strangers had no access to the keys, although the file does not show that.
  void MarkProtected() { stranger_access_ = v1::TENANT_STRANGER_ACCESS_NONE; }
  // Drops the keys without `prefix`, the leases that then have no key, and all users and roles.
  void KeepPrefix(std::string_view prefix);

  etcd_snapshot::Snapshot& snapshot() { return snapshot_; }
  bool is_backup() const { return saved_settings_.has_value(); }
  // Returns the tenant's record in the backup. REQUIRES: is_backup().
  const v1::TenantRecord& saved_settings() const { return *saved_settings_; }
  // Returns what strangers could do where the loaded file was saved.
  v1::TenantStrangerAccess stranger_access() const { return stranger_access_; }

 private:
  std::string LoadStream(const CommandContext& context, const std::string& path,
                         const std::string& tenant);
  std::string ParseSnapshot(const std::string& path, std::string_view bytes);

  // One of these three holds the bytes.
  std::unique_ptr<MappedFile> mapped_;
  std::string streamed_;
  std::vector<v1::TenantContentRecord> content_;
  etcd_snapshot::Snapshot snapshot_;
  std::optional<v1::TenantRecord> saved_settings_;
  v1::TenantStrangerAccess stranger_access_ = v1::TENANT_STRANGER_ACCESS_UNSPECIFIED;
};

}  // namespace kvorum::client::cli
