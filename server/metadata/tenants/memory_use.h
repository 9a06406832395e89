#pragma once

#include <cstddef>
#include <cstdint>

#include "kvorum/v1/record.pb.h"
#include "server/metadata/tenants/keyspace.h"

// The memory and the disk that a tenant takes, in bytes. The figures hold for the leader, which has
// the trees of two images. docs/operations/sizing.md has the measurements.
namespace kvorum::tenants {

// The allocator's size classes add up to a quarter.
constexpr int64_t WithSizeClasses(int64_t bytes) { return bytes + bytes / 4; }

// `bytes` are counted as for a tenant's limit. A lease includes its deadline on the leader.
constexpr int64_t MemoryOfKeys(int64_t bytes, int64_t keys, int64_t leases) {
  constexpr int64_t kPerKey = 64;
  constexpr int64_t kPerLease = 400;
  return WithSizeClasses(bytes) + keys * kPerKey + leases * kPerLease;
}

inline int64_t MemoryOfKeys(const Keyspace& keyspace) {
  return MemoryOfKeys(keyspace.bytes(), static_cast<int64_t>(keyspace.keys().size()),
                      static_cast<int64_t>(keyspace.leases().size()));
}

// The data that is not of a tenant, which shares the memory with the tenants.
constexpr int64_t MemoryOfEntries(int64_t bytes, int64_t entries) {
  constexpr int64_t kPerEntry = 330;
  return WithSizeClasses(bytes) + entries * kPerEntry;
}
inline constexpr int64_t kMemoryOfPartition = 400;

// A call holds these beside the bytes of its messages and keys.
inline constexpr size_t kMemoryOfQueuedMessage = 64;
inline constexpr size_t kMemoryOfWatch = 256;
// A comparison or an operation, once it is parsed and translated for the leader.
inline constexpr size_t kMemoryOfOperation = 400;

// One image holds these beside the names and keys.
inline constexpr int64_t kMemoryOfUser = 500;
// A role, a permission, a user's role, or a range in a KeySet.
inline constexpr int64_t kMemoryOfGrant = 100;

// Includes the sets of ranges that are built for each user. Passwords and flags have a fixed price,
// so a change of them is never growth.
int64_t MemoryOfUsers(const google::protobuf::RepeatedPtrField<v1::TenantBinding>& users,
                      const google::protobuf::RepeatedPtrField<v1::TenantRole>& roles);

inline int64_t MemoryOfHistory(const Keyspace& keyspace) {
  constexpr size_t kPerLandmark = 160;
  return WithSizeClasses(keyspace.history_bytes()) +
         static_cast<int64_t>(keyspace.landmarks().size() * kPerLandmark);
}

// The keys count twice, because a snapshot or a young history can hold their earlier values. The
// chart's memory request uses the same factors.
inline int64_t MemoryAtLimits(const v1::TenantRecord& settings) {
  return WithSizeClasses(2 * settings.max_bytes() + settings.max_history_bytes());
}

// This covers two snapshots, their log, the next snapshot and RocksDB's compaction.
inline int64_t DiskAtLimits(const v1::TenantRecord& settings) {
  return 8 * (settings.max_bytes() + settings.max_history_bytes());
}

}  // namespace kvorum::tenants
