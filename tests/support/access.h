#pragma once

#include <fmt/format.h>

#include <memory>
#include <string>
#include <vector>

#include "kvorum/v1/acl.pb.h"
#include "server/commands/access/authorization.h"

// Test helpers for callers, their permissions and authorization failures.
namespace kvorum {

inline CallerPtr UserCaller(const std::string& name) {
  return std::make_shared<const Caller>(Caller{.principal = "User:" + name, .address = "10.0.0.1"});
}
inline CallerPtr BrokerCaller(int32_t id) {
  return std::make_shared<const Caller>(Caller{.principal = fmt::format("User:broker-{}", id),
                                               .address = "10.0.1.1",
                                               .broker_id = BrokerId(id)});
}
inline CallerPtr SuperUser() {
  return std::make_shared<const Caller>(
      Caller{.principal = "User:root", .address = "10.0.0.9", .is_super_user = true});
}

inline v1::AclBinding MakeAcl(const std::string& principal, v1::AclPermission permission,
                              v1::AclOperation operation,
                              v1::AclResourceType type = v1::ACL_RESOURCE_TYPE_CLUSTER,
                              const std::string& name = "kafka-cluster") {
  v1::AclBinding binding;
  binding.set_principal(principal);
  binding.set_permission(permission);
  binding.set_operation(operation);
  binding.set_resource_type(type);
  binding.set_resource_name(name);
  binding.set_pattern_type(v1::ACL_PATTERN_TYPE_LITERAL);
  binding.set_host("*");
  return binding;
}
// Returns an ACL that allows the operation. "orders*" is a prefix pattern, and "*" matches all.
inline v1::AclBinding AllowUser(const std::string& name, v1::AclOperation operation,
                                v1::AclResourceType type = v1::ACL_RESOURCE_TYPE_CLUSTER,
                                std::string resource = "kafka-cluster") {
  const bool is_prefix = resource.size() > 1 && resource.ends_with('*');
  resource.erase(resource.size() - (is_prefix ? 1 : 0));
  v1::AclBinding binding =
      MakeAcl("User:" + name, v1::ACL_PERMISSION_ALLOW, operation, type, resource);
  if (is_prefix) {
    binding.set_pattern_type(v1::ACL_PATTERN_TYPE_PREFIXED);
  }
  return binding;
}
inline v1::CreateAclsRequest CreateAcls(const std::vector<v1::AclBinding>& bindings) {
  v1::CreateAclsRequest request;
  request.mutable_acls()->Assign(bindings.begin(), bindings.end());
  return request;
}
// Returns a request that blocks `principal`, overriding every ACL that grants it access.
inline v1::CreateAclsRequest Block(const std::string& principal) {
  std::vector<v1::AclBinding> bindings;
  bindings.push_back(MakeAcl(principal, v1::ACL_PERMISSION_DENY, v1::ACL_OPERATION_ALL));
  for (const auto type :
       {v1::ACL_RESOURCE_TYPE_TOPIC, v1::ACL_RESOURCE_TYPE_GROUP, v1::ACL_RESOURCE_TYPE_ENTRY}) {
    bindings.push_back(
        MakeAcl(principal, v1::ACL_PERMISSION_DENY, v1::ACL_OPERATION_ALL, type, "*"));
  }
  return CreateAcls(bindings);
}

inline v1::BlockPrincipalRequest BlockRequest(const std::string& principal) {
  v1::BlockPrincipalRequest request;
  request.set_principal(principal);
  return request;
}
inline v1::UnblockPrincipalRequest UnblockRequest(const std::string& principal) {
  v1::UnblockPrincipalRequest request;
  request.set_principal(principal);
  return request;
}

class HeardRefusals : public DenialObserver {
 public:
  void OnRefused(const Denial& refusal) override {
    lines.push_back(fmt::format("{}{} {} {} {}", refusal.is_permitted ? "would refuse " : "",
                                refusal.caller.principal, refusal.method, refusal.operation,
                                refusal.resource));
  }

  std::vector<std::string> lines;
};

}  // namespace kvorum
