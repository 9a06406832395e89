#include "storage/deleted_directory.h"

#include "absl/strings/cord.h"

namespace kvorum {
namespace {

constexpr char kDirectoryDeletedUrl[] = "kvorum/directory-deleted";

}  // namespace

absl::Status DirectoryDeletedError(const std::string& path) {
  absl::Status status = absl::FailedPreconditionError(path + " was deleted, moved or replaced");
  status.SetPayload(kDirectoryDeletedUrl, absl::Cord());
  return status;
}

bool IsDirectoryDeleted(const absl::Status& status) {
  return status.GetPayload(kDirectoryDeletedUrl).has_value();
}

}  // namespace kvorum
