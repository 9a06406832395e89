#pragma once

#include <cstddef>

#include "absl/status/statusor.h"
#include "kvorum/v1/acl.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

inline constexpr int kMaxAclsPerRequest = 1'000;
inline constexpr int kMaxAclFiltersPerRequest = 25;  // each looks at every entry
inline constexpr size_t kMaxAclsDeletedPerRequest = 10'000;
inline constexpr size_t kMaxAclTextBytes = 249;
inline constexpr size_t kMaxAclPrincipalBytes = 1'024;  // a certificate's subject can be long

// An identical binding answers the id it has. Faults of an item: INVALID_REQUEST, LIMIT_EXCEEDED.
absl::StatusOr<CommandResult<v1::CreateAclsResponse>> Execute(const CommandContext& context,
                                                              const v1::CreateAclsRequest& request);

// INVALID_REQUEST for a filter; POLICY_VIOLATION if all together match too many.
absl::StatusOr<CommandResult<v1::DeleteAclsResponse>> Execute(const CommandContext& context,
                                                              const v1::DeleteAclsRequest& request);

// By id. INVALID_REQUEST for a bad filter or page.
absl::StatusOr<v1::DescribeAclsResponse> Query(const QueryContext& context,
                                               const v1::DescribeAclsRequest& request);

// Returns the record that creates `binding` under a new id.
v1::MetadataRecord MakeAclRecord(const CommandContext& context, const v1::AclBinding& binding);
// Returns the record that deletes `acl`.
v1::MetadataRecord MakeAclRemoval(const MetadataImage& image,
                                  const v1::AccessControlEntryRecord& acl);

inline bool MayGrow(const v1::CreateAclsRequest&, const MetadataImage&) { return true; }
inline bool MayGrow(const v1::DeleteAclsRequest&, const MetadataImage&) { return false; }

// They name nothing that takes a right of its own (access/required_permissions.h).
inline void AppendPermissions(const v1::CreateAclsRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::DeleteAclsRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::DescribeAclsRequest&, RequiredPermissions&) {}

}  // namespace kvorum
