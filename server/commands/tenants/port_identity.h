#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/tenant.pb.h"
#include "server/commands/common/command.h"

// The server certificate and the addresses with which a tenant's port stands in for an etcd.
namespace kvorum::tenants {

// Applies those two fields of `request` if they are set, and describes each effect in `effects`.
absl::Status ChangePortIdentity(const v1::TenantPort& request, v1::TenantRecord& record,
                                std::vector<std::string>& effects);

// Sets the same two fields of `port`.
void DescribePortIdentity(const v1::TenantRecord& record, v1::TenantPort& port);

// Refuses a new setting of the port that this controller could not serve.
absl::Status CheckPortCanBeServed(const CommandPolicy& policy, const v1::TenantRecord& before,
                                  const v1::TenantRecord& after);

}  // namespace kvorum::tenants
