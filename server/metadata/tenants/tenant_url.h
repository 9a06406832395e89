#pragma once

#include <algorithm>
#include <string>

#include "server/metadata/tenants/tenants_image.h"

namespace kvorum::tenants {

// Returns the tenant's URL on the first controller that serves its port, or "" if none does.
inline std::string FirstUrlOfTenant(const TenantsImage& image, const v1::TenantRecord& settings) {
  for (const auto& [node_id, member] : image.members) {
    if (std::string url = member.UrlOfPort(std::max(settings.port(), 0)); !url.empty()) {
      return url;
    }
  }
  return "";
}

}  // namespace kvorum::tenants
