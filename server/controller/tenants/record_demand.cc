#include "server/controller/tenants/record_demand.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <string_view>

#include "server/metadata/tenants/memory_use.h"

namespace kvorum::controller {
namespace {

constexpr int64_t kMemoryOfLease = tenants::MemoryOfKeys(/*bytes=*/0, /*keys=*/0, /*leases=*/1);

int64_t MemoryOfKey(std::string_view key, std::string_view value) {
  return tenants::MemoryOfKeys(
      std::ssize(key) + std::ssize(value) + tenants::KeyVersion::kOverheadBytes, /*keys=*/1,
      /*leases=*/0);
}

Demand DemandOfRevision(const v1::TenantRevisionRecord& record) {
  Demand demand{TenantId(record.tenant_id())};
  for (const v1::TenantRevisionRecord::Operation& operation : record.operations()) {
    if (!operation.is_deletion()) {
      demand.memory += MemoryOfKey(operation.key(), operation.value());
      demand.needs_disk = true;
    }
  }
  return demand;
}

Demand DemandOfContent(const v1::TenantContentRecord& record) {
  Demand demand{TenantId(record.tenant_id()), record.leases_size() * kMemoryOfLease,
                /*needs_disk=*/true};
  for (const v1::TenantKey& key : record.keys()) {
    demand.memory += MemoryOfKey(key.key(), key.value());
  }
  return demand;
}

// The record has all users and roles. Only one that removes some is worth that on a short disk.
Demand DemandOfSettings(const TenantsImage& image, const v1::TenantRecord& record) {
  const tenants::Tenant* before = image.Find(TenantId(record.id()));
  const int64_t growth = tenants::MemoryOfUsers(record.bindings(), record.roles()) -
                         (before == nullptr ? 0 : before->user_memory);
  return {TenantId(record.id()), growth, /*needs_disk=*/growth >= 0};
}

}  // namespace

Demand DemandOf(const TenantsImage& image, const v1::MetadataRecord& record) {
  switch (record.record_case()) {
    case v1::MetadataRecord::kTenantRevision:
      return DemandOfRevision(record.tenant_revision());
    case v1::MetadataRecord::kTenantContent:
      return DemandOfContent(record.tenant_content());
    case v1::MetadataRecord::kTenantLease:
      return {TenantId(record.tenant_lease().tenant_id()), kMemoryOfLease, /*needs_disk=*/true};
    case v1::MetadataRecord::kTenant:
      return DemandOfSettings(image, record.tenant());
    default:
      return {};
  }
}

int64_t MemoryReleasedBy(const tenants::Keyspace& keyspace, const v1::MetadataRecord& record) {
  std::map<std::string_view, int64_t> by_key;  // because operations can overlap
  const auto release = [&by_key](const tenants::KeyVersion* live) {
    if (live != nullptr) {
      by_key[live->key()] = MemoryOfKey(live->key(), live->value());
    }
  };
  int deletions_left = 2'000;
  for (const auto& operation : record.tenant_revision().operations()) {
    const tenants::KeyRange range{operation.key(), operation.range_end()};
    if (range.is_single()) {
      release(keyspace.keys().Find(range.key));
      continue;
    }
    for (auto at = keyspace.keys().lower_bound(range.key);
         at != keyspace.keys().end() && range.Reaches(at->key) && deletions_left > 0;
         ++at, --deletions_left) {
      release(&at->value);
    }
  }
  for (const v1::TenantKey& key : record.tenant_content().keys()) {
    release(keyspace.keys().Find(std::string_view(key.key())));
  }
  int64_t released = 0;
  for (const auto& [key, memory] : by_key) {
    released += memory;
  }
  for (const v1::TenantLeaseRecord& lease : record.tenant_content().leases()) {
    released += keyspace.leases().Contains(tenants::LeaseId(lease.lease_id())) ? kMemoryOfLease : 0;
  }
  return released;
}

int64_t MemoryAfterImport(const v1::TenantRecord& settings,
                          const v1::ImportTenantRequest& request) {
  const auto bounded = [](uint64_t number) {
    return static_cast<int64_t>(std::min(number, uint64_t{1} << 50));
  };
  const v1::ImportTenantRequest::Size& size = request.begin().size();
  const v1::TenantRecord& saved = request.saved_settings();
  // The present users stay until the last step.
  return tenants::MemoryOfKeys(bounded(size.bytes()), bounded(size.key_count()),
                               bounded(size.lease_count())) +
         std::max({tenants::MemoryOfUsers(settings.bindings(), settings.roles()),
                   tenants::MemoryOfUsers(request.users().users(), request.users().roles()),
                   tenants::MemoryOfUsers(saved.bindings(), saved.roles())});
}

}  // namespace kvorum::controller
