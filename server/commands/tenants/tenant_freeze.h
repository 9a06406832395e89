#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/tenant.pb.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum::tenants {

// Freezes or thaws `record` if `request` asks for that, and describes the effect in `effects`.
// `tenant` is the state before the request.
absl::Status ChangeFreeze(const Tenant& tenant, const v1::AlterTenantRequest& request,
                          v1::TenantRecord& record, std::vector<std::string>& effects);

}  // namespace kvorum::tenants
