#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

// The unit in which all work for a tenant is counted. One unit is a key that is examined, or 256
// bytes that are copied. It takes at most about half a microsecond.
namespace kvorum::tenants {

// Changing a key updates several trees, so it costs more than examining it.
inline constexpr int64_t kWorkOfChange = 4;

constexpr int64_t WorkOfBytes(size_t bytes) { return static_cast<int64_t>(bytes / 256); }

// Returns the cost of examining a key. Comparing long keys with a common prefix reads all of it.
constexpr int64_t WorkOfKey(std::string_view key) { return 1 + WorkOfBytes(key.size()); }

}  // namespace kvorum::tenants
