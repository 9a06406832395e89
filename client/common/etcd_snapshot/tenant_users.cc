#include "client/common/etcd_snapshot/tenant_users.h"

#include <algorithm>
#include <string_view>

namespace kvorum::etcd_snapshot {
namespace {

constexpr std::string_view kRootName = "root";

// Returns the name of the role for all keys, and adds that role if it is missing. If the tenant has
// a role of that name, as after an import of its own export, the role keeps its permissions.
std::string_view AddBuiltInRole(bool is_read_only, Accounts& accounts) {
  constexpr std::string_view kZero("\0", 1);
  const std::string_view name = is_read_only ? "kvorum-read" : "kvorum-read-write";
  if (!std::ranges::contains(accounts.roles, name, &Role::name)) {
    accounts.roles.push_back({name, {{kZero, kZero, true, !is_read_only}}});
  }
  return name;
}

}  // namespace

Accounts AccountsOf(const google::protobuf::RepeatedPtrField<v1::TenantBinding>& bindings,
                    const google::protobuf::RepeatedPtrField<v1::TenantRole>& roles) {
  constexpr std::string_view kPrefix = "User:";
  Accounts accounts;
  for (const v1::TenantRole& role : roles) {
    Role& added = accounts.roles.emplace_back(Role{role.name()});
    for (const v1::TenantRole::Permission& permission : role.permissions()) {
      added.permissions.push_back(
          {permission.key(), permission.range_end(), permission.reads(), permission.writes()});
    }
  }
  for (const v1::TenantBinding& binding : bindings) {
    const std::string_view principal = binding.principal();
    if (!principal.starts_with(kPrefix) || principal == "User:ANONYMOUS") {
      continue;
    }
    const v1::TenantBinding::Password& password = binding.password();
    User user{principal.substr(kPrefix.size()),
              password.bcrypt().empty() ? password.export_hash() : password.bcrypt(),
              {binding.roles().begin(), binding.roles().end()},
              !binding.has_password()};
    if (!binding.only_roles()) {
      user.roles.push_back(AddBuiltInRole(binding.read_only(), accounts));
    }
    accounts.users.push_back(std::move(user));
  }
  auto root = std::ranges::find(accounts.users, kRootName, &User::name);
  if (root == accounts.users.end()) {
    root = accounts.users.insert(root, User{kRootName});
  }
  if (!std::ranges::contains(root->roles, kRootName)) {
    root->roles.push_back(kRootName);
  }
  return accounts;
}

}  // namespace kvorum::etcd_snapshot
