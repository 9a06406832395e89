#pragma once

#include <string>

#include "absl/status/status.h"

namespace kvorum {

// Returns the error of a storage whose open file `path` was deleted or replaced (storage rule W4).
absl::Status DirectoryDeletedError(const std::string& path);
bool IsDirectoryDeleted(const absl::Status& status);

}  // namespace kvorum
