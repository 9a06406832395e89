#include "server/base/exit_codes.h"

#include "server/base/log.h"
#include "server/base/log_output.h"

namespace kvorum {

void ExitOnStorageFailure(const absl::Status& status) {
  LogError("storage", "{}: {}",
           absl::IsResourceExhausted(status)
               ? "the disk is full, so this controller exits; free up space, then restart"
               : "the storage failed, so this controller exits; check the disk, then restart",
           status.ToString());
  // No destructors, no retry: after a failed fsync the page cache may claim what the disk lacks.
  ExitNow(DirectoryExitCode(status, kExitStorageFailed));
}

}  // namespace kvorum
