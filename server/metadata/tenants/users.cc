#include "server/metadata/tenants/users.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/base/crc32c.h"

namespace kvorum::tenants {
namespace {

// Authentication is off if anonymous callers can write. A password that the operator has bound
// keeps it on, so that its user has its own permissions, unless AuthDisable has overruled that.
bool IsAuthenticationOn(const v1::TenantRecord& settings) {
  const v1::TenantBinding* anonymous = FindBinding(settings, kAnonymous);
  if (anonymous == nullptr || anonymous->read_only()) {
    return true;
  }
  return !HasRole(*anonymous, kRootRole) &&
         std::ranges::any_of(settings.bindings(), [](const v1::TenantBinding& binding) {
           return binding.has_password() && !binding.only_roles();
         });
}

void AddPermissionsOf(const v1::TenantRole& role, User& user) {
  for (const v1::TenantRole::Permission& permission : role.permissions()) {
    const KeyRange range{permission.key(), permission.range_end()};
    if (permission.reads()) {
      user.reads.Add(range);
    }
    if (permission.writes()) {
      user.writes.Add(range);
    }
  }
}

// Returns the item with this name in a list that is sorted by name, or null.
template <typename List, typename NameOf>
const typename List::value_type* FindSortedItem(const List& list, std::string_view name,
                                                const NameOf& name_of) {
  const auto found = std::partition_point(list.begin(), list.end(),
                                          [&](const auto& item) { return name_of(item) < name; });
  return found != list.end() && name_of(*found) == name ? &*found : nullptr;
}

}  // namespace

Users::Users(std::shared_ptr<const v1::TenantRecord> settings)
    : settings_(std::move(settings)), is_authentication_on_(IsAuthenticationOn(*settings_)) {
  users_.reserve(settings_->bindings_size());
  for (const v1::TenantBinding& binding : settings_->bindings()) {
    User& user = users_.emplace_back(User{&binding, PasswordVersionOf(binding)});
    user.is_root = HasRole(binding, kRootRole) ||
                   (!is_authentication_on_ && binding.principal() == kAnonymous);
    if (user.can_maintain()) {
      user.reads.Add(kAllKeys);
    }
    if (user.is_root || (!binding.only_roles() && !binding.read_only())) {
      user.writes.Add(kAllKeys);
    }
    for (const std::string& name : binding.roles()) {
      if (const v1::TenantRole* role = FindRole(*settings_, name)) {
        AddPermissionsOf(*role, user);
      }
    }
  }
}

const User* Users::Find(std::string_view principal) const {
  return FindSortedItem(users_, principal, [](const User& user) -> std::string_view {
    return user.binding->principal();
  });
}

const v1::TenantBinding* FindBinding(const v1::TenantRecord& settings, std::string_view principal) {
  return FindSortedItem(settings.bindings(), principal,
                        [](const auto& item) -> std::string_view { return item.principal(); });
}

const v1::TenantRole* FindRole(const v1::TenantRecord& settings, std::string_view name) {
  return FindSortedItem(settings.roles(), name,
                        [](const auto& item) -> std::string_view { return item.name(); });
}

bool HasRole(const v1::TenantBinding& binding, std::string_view role) {
  return std::binary_search(binding.roles().begin(), binding.roles().end(), role);
}

bool SetRole(v1::TenantBinding& binding, std::string_view role, bool is_granted) {
  if (HasRole(binding, role) == is_granted) {
    return false;
  }
  auto& roles = *binding.mutable_roles();
  if (is_granted) {
    roles.Add(std::string(role));
    std::sort(roles.begin(), roles.end());
  } else {
    roles.erase(std::find(roles.begin(), roles.end(), role));
  }
  return true;
}

uint64_t PasswordVersionOf(const v1::TenantBinding& binding) {
  const v1::TenantBinding::Password& password = binding.password();
  return binding.has_password() ? Hash64(password.bcrypt(), Hash64(password.stored_key())) | 1U : 0;
}

bool IsClusterWide(const v1::TenantRecord& settings, const v1::TenantBinding& binding) {
  return !binding.is_local() &&
         (settings.port() == kSharedPort || binding.principal() != kAnonymous);
}

int64_t CountItems(const v1::TenantRecord& settings) {
  int64_t count = 1;
  for (const v1::TenantRole& role : settings.roles()) {
    count += 1 + role.permissions_size();
  }
  for (const v1::TenantBinding& binding : settings.bindings()) {
    ++count;
    for (const std::string& name : binding.roles()) {
      const v1::TenantRole* role = FindRole(settings, name);
      count += 1 + (role == nullptr ? 0 : role->permissions_size());
    }
  }
  return count;
}

}  // namespace kvorum::tenants
