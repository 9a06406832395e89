#pragma once

#include <string_view>

#include "absl/status/statusor.h"
#include "kvorum/v1/tenant.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Each of these produces the tenant's record and at most one other, because a batch has room for
// few private ones.
absl::StatusOr<CommandResult<v1::CreateTenantResponse>> Execute(
    const CommandContext& context, const v1::CreateTenantRequest& request);
absl::StatusOr<CommandResult<v1::AlterTenantResponse>> Execute(
    const CommandContext& context, const v1::AlterTenantRequest& request);
absl::StatusOr<CommandResult<v1::DeleteTenantResponse>> Execute(
    const CommandContext& context, const v1::DeleteTenantRequest& request);
absl::StatusOr<CommandResult<v1::ImportTenantResponse>> Execute(
    const CommandContext& context, const v1::ImportTenantRequest& request);

absl::StatusOr<v1::ListTenantsResponse> Query(const QueryContext& context,
                                              const v1::ListTenantsRequest& request);

// Returns the tenant with this name, or RESOURCE_NOT_FOUND.
absl::StatusOr<const tenants::Tenant*> FindTenant(const MetadataImage& image,
                                                  std::string_view name);

inline bool MayGrow(const v1::CreateTenantRequest&, const MetadataImage&) { return true; }
// Unbinding can be the way to stop the caller that fills the disks.
inline bool MayGrow(const v1::AlterTenantRequest&, const MetadataImage&) { return false; }
inline bool MayGrow(const v1::DeleteTenantRequest&, const MetadataImage&) { return false; }
inline bool MayGrow(const v1::ImportTenantRequest& request, const MetadataImage&) {
  return !request.has_finish();
}

// These need nothing beyond the rule of their method.
inline void AppendPermissions(const v1::CreateTenantRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::AlterTenantRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::DeleteTenantRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::ImportTenantRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::ListTenantsRequest&, RequiredPermissions&) {}

}  // namespace kvorum
