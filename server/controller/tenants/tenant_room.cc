#include "server/controller/tenants/tenant_room.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/base/errors.h"
#include "server/controller/tenants/record_demand.h"
#include "server/metadata/tenants/memory_use.h"

namespace kvorum::controller {
namespace {

// From this share of the capacity on, tenants with more than an equal part get no new keys.
constexpr int64_t kPercentForLargeTenants = 90;
constexpr int64_t kPercentForAllTenants = 95;
// Cutting a smaller history would free next to nothing, and still cancel its clients' watches.
constexpr int64_t kUncutHistoryBytes = 64 << 10;
// Histories may take half of what the keys leave, because a snapshot in progress also holds the
// changes that were trimmed meanwhile. They are cut a quarter below that.
constexpr int64_t kEighthsForHistories = 3;

// Returns the memory of all data but the histories.
int64_t MemoryOfLiveData(const MetadataImage& image) {
  const EntryUsage& entries = image.entries().total;
  return image.tenants().key_memory + tenants::MemoryOfEntries(entries.bytes, entries.count) +
         static_cast<int64_t>(image.topics().partition_count) * tenants::kMemoryOfPartition;
}

int64_t CountTenants(const MetadataImage& image) {
  return std::max<int64_t>(static_cast<int64_t>(image.tenants().by_id.size()), 1);
}

// Returns the highest level to which the larger `sizes` can be cut so that all fit into `room`.
// REQUIRES: their sum exceeds `room`.
int64_t FindWaterLevel(std::vector<int64_t> sizes, int64_t room) {
  std::ranges::sort(sizes);
  auto larger = static_cast<int64_t>(sizes.size());
  for (auto size = sizes.begin(); *size * larger <= room; ++size, --larger) {
    room -= *size;
  }
  return room / larger;
}

}  // namespace

std::vector<TenantId> TenantRoom::Update(const MetadataImage& image, const Room& room) {
  capacity_ = room.memory_capacity;
  int64_t for_histories = room.spare_disk;
  int64_t uncut = kUncutHistoryBytes;
  if (capacity_ > 0) {
    const int64_t left = capacity_ * kPercentForLargeTenants / 100 - ClaimedMemory(image);
    for_histories = std::min(for_histories, std::max<int64_t>(left, 0) * kEighthsForHistories / 8);
    uncut = std::min(uncut, capacity_ / 64 / CountTenants(image));
  }
  level_ = kNoLevel;
  if (image.tenants().history_memory <= for_histories) {
    return {};
  }
  std::vector<int64_t> sizes;
  for (const auto& [id, tenant] : image.tenants().by_id) {
    sizes.push_back(tenants::MemoryOfHistory(tenant->keyspace));
  }
  level_ = std::max(FindWaterLevel(std::move(sizes), for_histories), uncut);
  std::vector<TenantId> above;
  for (const auto& [id, tenant] : image.tenants().by_id) {
    if (tenants::MemoryOfHistory(tenant->keyspace) > level_) {
      above.push_back(id);
    }
  }
  return above;
}

int64_t TenantRoom::HistoryLimit(const tenants::Tenant& tenant) const {
  const int64_t limit = tenant.settings->max_history_bytes();
  const int64_t memory = tenants::MemoryOfHistory(tenant.keyspace);
  if (memory <= level_) {
    return limit;
  }
  const double kept = static_cast<double>(level_) / static_cast<double>(memory);
  return std::min(
      limit, static_cast<int64_t>(kept * static_cast<double>(tenant.keyspace.history_bytes())));
}

bool TenantRoom::MustSlow(const MetadataImage& image, const tenants::Tenant& tenant) const {
  const tenants::Keyspace& keyspace = tenant.keyspace;
  if (keyspace.history_bytes() <= HistoryLimit(tenant)) {
    return false;
  }
  const bool exceeds_estimate =
      keyspace.history_bytes() > tenant.settings->max_history_bytes() &&
      tenants::MemoryOfKeys(keyspace) + tenants::MemoryOfHistory(keyspace) >
          tenants::MemoryAtLimits(*tenant.settings);
  const int64_t for_histories = (capacity_ - ClaimedMemory(image)) / 2;
  const bool exceeds_memory =
      capacity_ > 0 && image.tenants().history_memory > for_histories &&
      tenants::MemoryOfHistory(keyspace) > for_histories / CountTenants(image);
  return exceeds_estimate || exceeds_memory;
}

absl::Status TenantRoom::Admit(const MetadataImage& image, const v1::MetadataRecord& record,
                               bool has_disk) const {
  const Demand demand = DemandOf(image.tenants(), record);
  if (demand.needs_disk && !has_disk) {
    return MakeError(ErrorReason::DISK_SPACE_LOW, "the disks are nearly full");
  }
  absl::Status status = CheckMemory(image, demand.tenant, demand.memory);
  if (const tenants::Tenant* tenant = status.ok() ? nullptr : image.tenants().Find(demand.tenant)) {
    return CheckMemory(image, demand.tenant,
                       demand.memory - MemoryReleasedBy(tenant->keyspace, record));
  }
  return status;
}

absl::Status TenantRoom::CheckMemory(const MetadataImage& image, TenantId id,
                                     int64_t growth) const {
  const int64_t reserved = UnusedReservation(image.tenants(), id);
  if (capacity_ == 0 || growth <= reserved) {
    return absl::OkStatus();
  }
  const tenants::Tenant* tenant = image.tenants().Find(id);
  const int64_t for_large = capacity_ * kPercentForLargeTenants / 100;
  const bool is_large =
      (tenant == nullptr ? 0 : tenant->LiveMemory()) + growth > for_large / CountTenants(image);
  const int64_t free = (is_large ? for_large : capacity_ * kPercentForAllTenants / 100) -
                       ClaimedMemory(image) + reserved;
  if (growth <= free) {
    return absl::OkStatus();
  }
  constexpr double kMebibyte = 1 << 20;
  return MakeError(
      ErrorReason::LIMIT_EXCEEDED,
      fmt::format("the tenant needs {:.1f} MiB more memory, but only {:.1f} MiB are free for it; "
                  "delete keys or tenants, or give the controllers more memory",
                  static_cast<double>(growth) / kMebibyte,
                  static_cast<double>(std::max<int64_t>(free, 0)) / kMebibyte));
}

void TenantRoom::Reserve(TimePoint now, TenantId id, int64_t memory) {
  reservations_[id] = {memory, now};
}

void TenantRoom::ExtendReservation(TimePoint now, TenantId id) {
  if (const auto found = reservations_.find(id); found != reservations_.end()) {
    found->second.last_step = now;
  }
}

void TenantRoom::ExpireReservations(TimePoint now, const TenantsImage& image) {
  for (auto& [id, reservation] : reservations_) {
    // An import sends nothing while the leader empties its tenant.
    if (const tenants::Tenant* tenant = image.Find(id);
        tenant != nullptr && tenant->settings->state() == v1::TENANT_STATE_CLEARING) {
      reservation.last_step = now;
    }
  }
  std::erase_if(reservations_, [now](const auto& entry) {
    return entry.second.last_step + std::chrono::minutes(1) <= now;
  });
}

int64_t TenantRoom::UnusedReservation(const TenantsImage& image, TenantId id) const {
  const auto found = reservations_.find(id);
  const tenants::Tenant* tenant = found == reservations_.end() ? nullptr : image.Find(id);
  return tenant == nullptr ? 0 : std::max<int64_t>(found->second.memory - tenant->LiveMemory(), 0);
}

int64_t TenantRoom::ClaimedMemory(const MetadataImage& image) const {
  int64_t memory = MemoryOfLiveData(image);
  for (const auto& [id, reservation] : reservations_) {
    memory += UnusedReservation(image.tenants(), id);
  }
  return memory;
}

MemoryUse MeasureMemoryUse(const MetadataImage& image) {
  if (image.tenants().by_id.empty()) {
    return {};
  }
  const int64_t live = MemoryOfLiveData(image);
  const int64_t history = image.tenants().history_memory;
  return {.used = live + history,
          .uncut_capacity =
              (live + history * 8 / kEighthsForHistories) * 100 / kPercentForLargeTenants};
}

void DescribeRoom(const MetadataImage& image, const Room& room, v1::DataPlaneStatus& status) {
  if (image.tenants().by_id.empty()) {
    return;
  }
  v1::DataPlaneStatus::Room& out = *status.mutable_room();
  out.set_memory_capacity(room.memory_capacity);
  out.set_key_memory(MemoryOfLiveData(image));
  out.set_history_memory(image.tenants().history_memory);
  out.set_disk_size(room.disk_size);
  for (const auto& [name, id] : image.tenants().by_name) {
    const v1::TenantRecord& settings = *image.tenants().Find(id)->settings;
    out.set_memory_at_limits(out.memory_at_limits() + tenants::MemoryAtLimits(settings));
    out.set_disk_at_limits(out.disk_at_limits() + tenants::DiskAtLimits(settings));
  }
}

}  // namespace kvorum::controller
