#pragma once

#include "absl/status/statusor.h"
#include "kvorum/v1/policy.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Produces no record if the policy is unchanged.
absl::StatusOr<CommandResult<v1::SetPolicyResponse>> Execute(const CommandContext& context,
                                                             const v1::SetPolicyRequest& request);
absl::StatusOr<CommandResult<v1::DeletePolicyResponse>> Execute(
    const CommandContext& context, const v1::DeletePolicyRequest& request);

absl::StatusOr<v1::ListPoliciesResponse> Query(const QueryContext& context,
                                               const v1::ListPoliciesRequest& request);
absl::StatusOr<v1::CheckPoliciesResponse> Query(const QueryContext& context,
                                                const v1::CheckPoliciesRequest& request);

// Changing a policy can be necessary to delete topics and free space.
inline bool MayGrow(const v1::SetPolicyRequest& request, const MetadataImage& image) {
  return image.policies().Find(request.policy().name()) == nullptr;
}
inline bool MayGrow(const v1::DeletePolicyRequest&, const MetadataImage&) { return false; }

// These need nothing beyond the rule of their method.
inline void AppendPermissions(const v1::SetPolicyRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::DeletePolicyRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::ListPoliciesRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::CheckPoliciesRequest&, RequiredPermissions&) {}

}  // namespace kvorum
