#pragma once

#include <cstddef>
#include <filesystem>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/kafka/properties/kafka_text.h"

namespace kvorum::kafka {

// Returns the error for a file that cannot be read.
absl::Status Unreadable(const std::filesystem::path& path, std::string_view why);

// Both functions block.
absl::StatusOr<std::string> ReadWholeFile(const std::filesystem::path& path, size_t max_bytes);
absl::StatusOr<Properties> ReadPropertiesFile(const std::filesystem::path& path);

}  // namespace kvorum::kafka
