#pragma once

#include <cstddef>
#include <filesystem>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "client/common/text/text_decoder.h"
#include "server/kafka/properties/kafka_text.h"

namespace kvorum::kafka {

// Returns the error for a file that cannot be read.
absl::Status Unreadable(const std::filesystem::path& path, std::string_view why);

// Returns the text of the file at `path`, whose content is `bytes`. See DecodeText.
absl::StatusOr<std::string> DecodeFile(const std::filesystem::path& path, std::string_view bytes,
                                       TextEncoding encoding);

// Both functions block. Like Kafka, the second one reads the file as ISO 8859-1.
absl::StatusOr<std::string> ReadWholeFile(const std::filesystem::path& path, size_t max_bytes);
absl::StatusOr<Properties> ReadPropertiesFile(const std::filesystem::path& path);

}  // namespace kvorum::kafka
