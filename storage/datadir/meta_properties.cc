#include "storage/datadir/meta_properties.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "server/base/errors.h"
#include "server/base/refusal_causes.h"
#include "server/base/status_macros.h"
#include "storage/datadir/meta_properties_codec.h"
#include "storage/datadir/small_file.h"

namespace kvorum {
namespace {

constexpr mode_t kOwnerOnly = 0700;  // the log holds everything a cluster knows, secrets included
constexpr mode_t kAsTheUserSays = 0777;  // less the umask

// Each new directory is a name in its parent, and is gone after a power loss unless that is synced.
absl::Status CreateDirectories(const std::filesystem::path& path, mode_t mode) {
  const std::string parent = path.has_parent_path() ? path.parent_path().string() : ".";
  if (::mkdir(path.c_str(), mode) != 0) {
    if (errno == ENOENT && path.has_parent_path() && path.parent_path() != path) {
      KVORUM_RETURN_IF_ERROR(CreateDirectories(path.parent_path(), kAsTheUserSays));
      return CreateDirectories(path, mode);
    }
    if (errno != EEXIST) {
      return ErrnoStatus("create directory", path.string());
    }
  }
  return SyncDirectory(parent);
}

}  // namespace

std::string MetaPropertiesPath(const std::string& data_dir) {
  return data_dir + "/meta.properties";
}
std::string LogDirectory(const std::string& data_dir) { return data_dir + "/log"; }
std::string SnapshotDirectory(const std::string& data_dir) { return data_dir + "/snapshots"; }

absl::Status CreateDataDirectory(const std::string& path) {
  const std::filesystem::path whole(path);
  return CreateDirectories(whole.has_filename() ? whole : whole.parent_path(), kOwnerOnly);
}

absl::Status CheckDirectorySafety(const std::string& data_dir, bool& is_group_writable) {
  struct stat info {};
  if (::stat(data_dir.c_str(), &info) != 0) {
    return ErrnoStatus("look at", data_dir);
  }
  is_group_writable = (info.st_mode & S_IWGRP) != 0;
  if ((info.st_mode & S_IWOTH) != 0) {
    return RefusalError(
        RefusalCause::kUnsafeDirectory,
        fmt::format("{} is writable by every user of this machine (mode {:o}), so its contents "
                    "cannot be trusted. If it is empty, as a new volume is, name a directory below "
                    "it that does not exist yet (data-dir {}/kvorum), which is then created with "
                    "private permissions. Otherwise check who wrote to it, then chmod 0700",
                    data_dir, info.st_mode & 07777, data_dir));
  }
  for (const std::string& part :
       {LogDirectory(data_dir), SnapshotDirectory(data_dir), MetaPropertiesPath(data_dir)}) {
    if (::lstat(part.c_str(), &info) == 0 && S_ISLNK(info.st_mode)) {
      return RefusalError(
          RefusalCause::kUnsafeDirectory,
          fmt::format("{} is a symbolic link, but a data directory must be entirely on one disk. "
                      "Move the whole data-dir instead",
                      part));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<MetaProperties> ReadMetaProperties(const std::string& data_dir) {
  const std::string path = MetaPropertiesPath(data_dir);
  const absl::StatusOr<std::string> text = ReadSmallFile(path, kMaxMetaPropertiesBytes);
  if (absl::IsNotFound(text.status())) {
    return absl::NotFoundError(WithCause(
        RefusalCause::kNotFormatted,
        fmt::format("{} is not a formatted data directory: there is no meta.properties in it. Run "
                    "`kvorumd format --data-dir={} …` once, or start with --node-id and run "
                    "`kvorumctl cluster init`; if it was formatted before, its disk is not mounted "
                    "or was wiped",
                    data_dir, data_dir)));
  }
  KVORUM_RETURN_IF_ERROR(text.status());
  auto properties = DecodeMetaProperties(*text);
  if (properties.ok()) {
    return properties;
  }
  const std::string message = fmt::format("{}: {}", path, MessageOf(properties.status()));
  if (absl::IsFailedPrecondition(properties.status())) {
    return absl::FailedPreconditionError(message);
  }
  return absl::DataLossError(WithCause(
      RefusalCause::kDamagedIdentity,
      fmt::format("{}. Restore the file from a backup of this same directory; if there is none, "
                  "replace this voter by one on a newly formatted directory",
                  message)));
}

absl::Status WriteMetaProperties(const std::string& data_dir, const MetaProperties& properties) {
  KVORUM_ASSIGN_OR_RETURN(const std::string text, EncodeMetaProperties(properties));
  const std::string path = MetaPropertiesPath(data_dir);
  struct stat existing {};
  if (::lstat(path.c_str(), &existing) == 0) {
    return absl::AlreadyExistsError(
        fmt::format("{} exists: the directory is already formatted", path));
  }
  return WriteFileAtOnce(data_dir, path, text);
}

absl::Status ReplaceMetaProperties(const std::string& data_dir, const MetaProperties& properties) {
  KVORUM_ASSIGN_OR_RETURN(const MetaProperties existing, ReadMetaProperties(data_dir));
  if (existing.cluster_id != properties.cluster_id || existing.node_id != properties.node_id ||
      existing.directory_id != properties.directory_id) {
    return absl::FailedPreconditionError(
        fmt::format("{} belongs to replica {}@{} of cluster {}; the identity of a data directory "
                    "cannot be changed",
                    data_dir, existing.node_id, existing.directory_id, existing.cluster_id));
  }
  KVORUM_ASSIGN_OR_RETURN(const std::string text, EncodeMetaProperties(properties));
  return WriteFileAtOnce(data_dir, MetaPropertiesPath(data_dir), text);
}

absl::Status CheckMetaProperties(const MetaProperties& properties,
                                 const ExpectedIdentity& expected) {
  if (expected.cluster_id.has_value() && *expected.cluster_id != properties.cluster_id) {
    return MakeError(
        ErrorReason::INCONSISTENT_CLUSTER_ID,
        WithCause(RefusalCause::kForeignDirectory,
                  fmt::format("the data directory belongs to cluster {}, the configuration "
                              "names {}; correct cluster-id or data-dir",
                              properties.cluster_id, *expected.cluster_id)));
  }
  if (expected.node_id.has_value() && *expected.node_id != properties.node_id) {
    return RefusalError(
        RefusalCause::kForeignDirectory,
        fmt::format("the data directory belongs to node {}, the configuration says node {}; "
                    "correct node-id or data-dir",
                    properties.node_id, *expected.node_id));
  }
  return absl::OkStatus();
}

}  // namespace kvorum
