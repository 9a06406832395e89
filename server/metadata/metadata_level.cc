#include "server/metadata/metadata_level.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "server/base/errors.h"
#include "server/base/overloaded.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum {
namespace {

// Returns the level of the first record of `image`. A domain whose records differ in their levels
// needs its own overload.
template <Domain Image>
int32_t LevelOfFirst(const Image& image) {
  typename Image::Cursor records = image.Records();
  v1::MetadataRecord record;
  return records.Next(record) ? MinMetadataLevel(record) : kMinMetadataLevel;
}

bool NeedsProtectionLevel(const v1::TenantRecord& tenant) {
  return tenant.is_open_confirmed() || tenant.longest_lease_seconds() != 0 || tenant.is_frozen() ||
         !tenant.server_certificate().empty() || !tenant.advertised_urls().empty() ||
         std::ranges::any_of(tenant.bindings(), [](const v1::TenantBinding& binding) {
           return !binding.password().export_hash().empty();
         });
}

// A downgrade forgets the vacated ports, because no command could remove them.
int32_t LevelOfTenants(const TenantsImage& all) {
  for (const auto& [id, tenant] : all.by_id) {
    // A restored tenant lacks its secret until it jumps, and 0.7.0 would never draw one.
    if (tenant->longest_lease_seconds != 0 || NeedsProtectionLevel(*tenant->settings) ||
        tenant->settings->secret().empty()) {
      return kTenantProtectionLevel;
    }
  }
  return kMinMetadataLevel;
}

}  // namespace

int32_t MinMetadataLevel(const v1::MetadataRecord& record) {
  if ((record.has_tenant() && NeedsProtectionLevel(record.tenant())) ||
      record.tenant_lease().is_longest()) {
    return kTenantProtectionLevel;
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
      [](const TenantsImage& all) { return LevelOfTenants(all); },
  };
  return std::apply([&](const auto&... images) { return std::max({level_of(*images)...}); },
                    image.images());
}

}  // namespace kvorum
