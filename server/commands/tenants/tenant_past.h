#pragma once

#include "absl/status/statusor.h"
#include "kvorum/v1/tenant.pb.h"
#include "server/commands/common/command.h"

// Shows an operator the changes in a tenant's history, and reverts them.
namespace kvorum {

absl::StatusOr<v1::ListTenantChangesResponse> Query(const QueryContext& context,
                                                    const v1::ListTenantChangesRequest& request);

absl::StatusOr<CommandResult<v1::UndoTenantResponse>> Execute(const CommandContext& context,
                                                              const v1::UndoTenantRequest& request);

inline bool MayGrow(const v1::UndoTenantRequest&, const MetadataImage&) { return true; }

// These need nothing beyond the rule of their method.
inline void AppendPermissions(const v1::ListTenantChangesRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::UndoTenantRequest&, RequiredPermissions&) {}

}  // namespace kvorum
