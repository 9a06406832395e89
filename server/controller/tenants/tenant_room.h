#pragma once

#include <cstdint>
#include <limits>
#include <vector>

#include "kvorum/v1/quorum.pb.h"
#include "server/leader/log_appender.h"
#include "server/metadata/metadata_image.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum::controller {

// Shares the memory and the disk among the tenants. Their limits may add up to more than the
// controllers have, so it guards what is used. Histories are cut first, then their writers are
// slowed, and only then are new keys refused. Owned by TenantDuty; loop thread only.
class TenantRoom {
 public:
  // Computes the size to which all larger histories are cut. Returns the tenants above it.
  std::vector<TenantId> Update(const MetadataImage& image, const Room& room);

  // Returns the tenant's limit of history bytes, or less while memory or disk is short.
  int64_t HistoryLimit(const tenants::Tenant& tenant) const;
  // Returns true if the tenant's transactions must wait until its history has been trimmed.
  bool MustSlow(const MetadataImage& image, const tenants::Tenant& tenant) const;
  // Returns false if the memory cannot hold more keys or leases of the tenant.
  bool MayGrow(const MetadataImage& image, const tenants::Tenant& tenant) const;

 private:
  static constexpr int64_t kNoLevel = std::numeric_limits<int64_t>::max();

  int64_t capacity_ = 0;      // 0 if it is unknown
  int64_t level_ = kNoLevel;  // the memory that one history may take
};

// The memory that the data of an image takes, in bytes.
struct MemoryUse {
  int64_t used = 0;
  int64_t uncut_capacity = 0;  // with which no history is cut and no key is refused
};

// Returns zeros if there are no tenants, because the guard then has nothing to cut or refuse.
MemoryUse MeasureMemoryUse(const MetadataImage& image);

// Describes the use of `room` in `status`, if there are tenants.
void DescribeRoom(const MetadataImage& image, const Room& room, v1::DataPlaneStatus& status);

}  // namespace kvorum::controller
