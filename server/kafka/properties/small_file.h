#pragma once

#include <filesystem>
#include <string>

#include "absl/status/statusor.h"

namespace kvorum::kafka {

// Returns the bytes of a file of at most 1 MiB. The error names the file.
absl::StatusOr<std::string> ReadSmallFile(const std::filesystem::path& path);

}  // namespace kvorum::kafka
