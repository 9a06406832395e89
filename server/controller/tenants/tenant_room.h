#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/quorum.pb.h"
#include "server/base/time.h"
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

  // The admission step of every record that a caller has caused. Fails with DISK_SPACE_LOW or
  // LIMIT_EXCEEDED if `record` adds data for which there is no space.
  absl::Status Admit(const MetadataImage& image, const v1::MetadataRecord& record,
                     bool has_disk) const;
  // Fails with LIMIT_EXCEEDED unless the live memory of the tenant can grow by `growth` bytes.
  absl::Status CheckMemory(const MetadataImage& image, TenantId id, int64_t growth) const;

  // Keeps memory free for an import, until the tenant takes `memory` bytes.
  void Reserve(TimePoint now, TenantId id, int64_t memory);
  void ExtendReservation(TimePoint now, TenantId id);
  void Release(TenantId id) { reservations_.erase(id); }
  // Releases the memory of the imports that have sent no step for a minute.
  void ExpireReservations(TimePoint now, const TenantsImage& image);

 private:
  static constexpr int64_t kNoLevel = std::numeric_limits<int64_t>::max();

  struct Reservation {
    int64_t memory = 0;
    TimePoint last_step;
  };

  // Returns the part of the tenant's reservation that it does not take yet.
  int64_t UnusedReservation(const TenantsImage& image, TenantId id) const;
  // Returns the memory of all data but the histories, with the reservations.
  int64_t ClaimedMemory(const MetadataImage& image) const;

  std::map<TenantId, Reservation> reservations_;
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
