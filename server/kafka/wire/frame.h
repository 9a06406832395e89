#pragma once

#include <cstddef>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum::kafka {

// Each request and response is preceded by its size.
inline constexpr size_t kFrameSizeBytes = 4;

// Returns the size of the request that follows `prefix`. If the size is impossible, the error names
// the protocol that the peer probably speaks. REQUIRES: prefix.size() == kFrameSizeBytes.
absl::StatusOr<size_t> ParseFrameSize(std::string_view prefix);

}  // namespace kvorum::kafka
