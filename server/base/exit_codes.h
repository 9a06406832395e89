#pragma once

#include "absl/status/status.h"
#include "server/base/check.h"

namespace kvorum {

// Beside those of base/check.h; documented in docs/operations/troubleshooting.md.
inline constexpr int kExitOk = 0;
inline constexpr int kExitUsage = 1;       // the command line or the configuration is wrong
inline constexpr int kExitOutputLost = 1;  // what a command prints cannot be written
inline constexpr int kExitUnwell = 1;      // `kvorumd check`: what was asked for does not hold
inline constexpr int kExitPortTaken = 73;  // a listener's address cannot be listened on

// For a directory that can't be opened, read or written: kExitNoRoom if that is why, else `other`.
inline int DirectoryExitCode(const absl::Status& status, int other = kExitBadDirectory) {
  return absl::IsResourceExhausted(status) ? kExitNoRoom : other;
}

// Logs why the storage cannot continue, and exits at once with kExitNoRoom or kExitStorageFailed.
[[noreturn]] void ExitOnStorageFailure(const absl::Status& status);

}  // namespace kvorum
