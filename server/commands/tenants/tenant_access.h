#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/tenant.pb.h"
#include "server/commands/common/command.h"

// The operator's changes of a tenant's port and bindings.
namespace kvorum::tenants {

// The parts of a creation or an alteration. It borrows them from the request.
struct AccessChange {
  const v1::TenantPort& port;
  const google::protobuf::RepeatedPtrField<std::string>& unbind;
  const google::protobuf::RepeatedPtrField<v1::TenantBinding>& bind;
  const google::protobuf::RepeatedPtrField<v1::TenantBindingChange>& changes;
  bool allows_anonymous = false;
};

// Applies `change` to `record`, and describes each effect in `effects`.
absl::Status ChangeAccess(const CommandContext& context, const AccessChange& change,
                          v1::TenantRecord& record, std::vector<std::string>& effects);

// Replaces all bindings and roles of `record` with those of an etcd.
absl::Status ReplaceUsers(const MetadataImage& image, const v1::ImportTenantRequest::Users& users,
                          v1::TenantRecord& record);

// Replaces all bindings and roles of `record` with those of a tenant's record in a backup.
absl::Status RestoreUsers(const MetadataImage& image, const v1::TenantRecord& saved,
                          v1::TenantRecord& record);

}  // namespace kvorum::tenants
