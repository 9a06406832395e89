#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/tenant.pb.h"
#include "server/commands/common/command.h"
#include "server/metadata/tenants/keyspace.h"

// An operator's reads of a tenant's keys. They run on the node loop, so each page is bounded.
namespace kvorum {

absl::StatusOr<v1::ReadTenantResponse> Query(const QueryContext& context,
                                             const v1::ReadTenantRequest& request);

// Returns the tenant with this name, unless an import has made its keys incomplete.
absl::StatusOr<const tenants::Tenant*> FindCompleteTenant(const MetadataImage& image,
                                                          std::string_view name);

// Returns OK if the history has the state after `revision`, even if clients have compacted it.
absl::Status CheckRetained(const tenants::Tenant& tenant, tenants::Revision revision);

// Returns the last version of a key that was deleted within the history, or null.
const tenants::KeyVersion* FindDeletedVersion(const tenants::Keyspace& keyspace,
                                              std::string_view key);

// This needs nothing beyond the rule of its method.
inline void AppendPermissions(const v1::ReadTenantRequest&, RequiredPermissions&) {}

}  // namespace kvorum
