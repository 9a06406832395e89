#include "server/metadata/metadata_level.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "server/base/errors.h"
#include "server/base/overloaded.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum {
namespace {

// Of the first record that makes `image`: most domains have one level.
template <Domain Image>
int32_t LevelOfFirst(const Image& image) {
  typename Image::Cursor records = image.Records();
  v1::MetadataRecord record;
  return records.Next(record) ? MinMetadataLevel(record) : kMinMetadataLevel;
}

// Returns whether `record` is of an earlier kind, but has content that level 12 introduced.
bool NeedsTenantIsolationLevel(const v1::MetadataRecord& record) {
  switch (record.record_case()) {
    case v1::MetadataRecord::kConfig:
      return record.config().resource_type() == v1::CONFIG_RESOURCE_TYPE_TOPIC &&
             record.config().name() == kSuspectPartitions;
    case v1::MetadataRecord::kLockNumber:
      return record.lock_number().longest_ttl_ms() != 0;
    case v1::MetadataRecord::kTenantRevision:
      return record.tenant_revision().remaining() > 0 || record.tenant_revision().has_origin();
    case v1::MetadataRecord::kTenantContent:
      return !record.tenant_content().origins().empty() ||
             record.tenant_content().trimmed_time_ms() != 0;
    case v1::MetadataRecord::kTenantCompaction:
      return record.tenant_compaction().max_drops() > 0;
    case v1::MetadataRecord::kTenant:
      return tenants::HasOwnAccess(record.tenant()) || record.tenant().has_keep_history_ms();
    case v1::MetadataRecord::kEtcdMember:
      return record.etcd_member().has_port_offset();
    default:
      return false;
  }
}

int32_t LevelOfConfigs(const ConfigsImage& configs) {
  for (const auto& [key, config] : configs.configs) {
    if (key.type == v1::CONFIG_RESOURCE_TYPE_TOPIC && key.name == kSuspectPartitions) {
      return kTenantIsolationLevel;
    }
  }
  return kMinMetadataLevel;
}

int32_t LevelOfTenants(const TenantsImage& all) {
  for (const auto& [id, tenant] : all.by_id) {
    if (tenants::HasOwnAccess(*tenant->settings) || tenant->settings->has_keep_history_ms()) {
      return kTenantIsolationLevel;
    }
  }
  if (all.HasUnfinishedSlices()) {
    return kTenantIsolationLevel;
  }
  return all.by_id.empty() ? kMinMetadataLevel : int32_t{kTenantsLevel};
}

}  // namespace

int32_t MinMetadataLevel(const v1::MetadataRecord& record) {
  if (NeedsTenantIsolationLevel(record)) {
    return kTenantIsolationLevel;
  }
  if (record.write_reason().has_outcome()) {
    return kTenantsLevel;
  }
  return TraitsOf(record.record_case()).since;
}

absl::Status CheckLevelAllows(const std::vector<v1::MetadataRecord>& records, int32_t level) {
  for (const v1::MetadataRecord& record : records) {
    if (record.feature_level().name() == kMetadataVersionFeature) {
      level = record.feature_level().level();
    }
    if (const int32_t needed = MinMetadataLevel(record);
        needed > std::max(level, kMinMetadataLevel)) {
      return MakeError(
          ErrorReason::UNSUPPORTED_VERSION,
          fmt::format("the request needs {} {} but {} is finalized; upgrade all controllers and "
                      "brokers, then the feature",
                      kMetadataVersionFeature, needed, level));
    }
  }
  return absl::OkStatus();
}

int32_t MetadataLevelInUse(const MetadataImage& image) {
  const Overloaded level_of{
      [](const auto& domain) { return LevelOfFirst(domain); },
      // A downgrade drops the longest time to live.
      [](const SessionsImage& /*sessions*/) { return int32_t{kMinMetadataLevel}; },
      [](const ConfigsImage& configs) { return LevelOfConfigs(configs); },
      [](const TenantsImage& all) { return LevelOfTenants(all); },
  };
  return std::apply([&](const auto&... images) { return std::max({level_of(*images)...}); },
                    image.images());
}

}  // namespace kvorum
