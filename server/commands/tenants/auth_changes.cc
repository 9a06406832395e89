#include "server/commands/tenants/auth_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "server/commands/tenants/user_limits.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/tenants/strangers.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::tenants {
namespace {

// Applies one change to a copy of the tenant's record.
class AuthEditor {
 public:
  AuthEditor(const FeaturesImage& features, const Tenant& tenant,
             const v1::TenantAuthChange& change, v1::TenantRecord& record)
      : users_(*tenant.users),
        change_(change),
        password_(StorablePassword(features, change.password())),
        principal_(std::string(kUserPrefix) + change.user()),
        record_(record) {}

  // Leaves the record's `change` empty if nothing has changed.
  v1::TenantError Apply() {
    switch (change_.kind()) {
      case Change::KIND_ENABLE:
        return Enable();
      case Change::KIND_DISABLE:
        return Disable();
      case Change::KIND_ADD_USER:
        return AddUser();
      case Change::KIND_DELETE_USER:
        return DeleteUser();
      case Change::KIND_SET_PASSWORD:
        return SetPassword();
      case Change::KIND_GRANT_ROLE:
        return GrantRole();
      case Change::KIND_REVOKE_ROLE:
        return RevokeRole();
      case Change::KIND_ADD_ROLE:
        return AddRole();
      case Change::KIND_DELETE_ROLE:
        return DeleteRole();
      case Change::KIND_GRANT_PERMISSION:
        return GrantPermission();
      case Change::KIND_REVOKE_PERMISSION:
        return RevokePermission();
      default:
        return v1::TENANT_ERROR_INVALID_AUTH_CHANGE;
    }
  }

 private:
  using Change = v1::TenantAuthChange;
  using Permission = v1::TenantRole::Permission;

  template <typename List, typename Predicate>
  static bool EraseIf(List& list, const Predicate& matches) {
    const auto found = std::find_if(list.begin(), list.end(), matches);
    if (found == list.end()) {
      return false;
    }
    list.erase(found);
    return true;
  }

  // Inserts `item` after all items that are not above it, without copying the others.
  template <typename List, typename NameOf>
  static void InsertSorted(List& list, typename List::value_type item, const NameOf& name_of) {
    *list.Add() = std::move(item);
    for (int i = list.size() - 1; i > 0 && name_of(list[i]) < name_of(list[i - 1]); --i) {
      list.SwapElements(i, i - 1);
    }
  }

  v1::TenantError Done(std::string text) {
    record_.set_change(std::move(text));
    record_.set_auth_changes(record_.auth_changes() + 1);
    return v1::TENANT_ERROR_NONE;
  }

  // The binding of anonymous callers is not a user.
  v1::TenantBinding* user() {
    return principal_ == kAnonymous
               ? nullptr
               : const_cast<v1::TenantBinding*>(FindBinding(record_, principal_));
  }
  v1::TenantRole* role() { return const_cast<v1::TenantRole*>(FindRole(record_, change_.role())); }
  bool protects_root() const { return users_.is_authentication_on(); }

  void Bind(v1::TenantBinding binding) {
    InsertSorted(*record_.mutable_bindings(), std::move(binding),
                 [](const auto& item) -> const std::string& { return item.principal(); });
  }
  bool Unbind(std::string_view principal) {
    return EraseIf(*record_.mutable_bindings(),
                   [&](const auto& binding) { return binding.principal() == principal; });
  }
  auto HasSameRange() const {
    return [&wanted = change_.permission()](const Permission& permission) {
      return permission.key() == wanted.key() && permission.range_end() == wanted.range_end();
    };
  }

  v1::TenantError Enable() {
    if (users_.Find(kAnonymous) == nullptr) {
      return v1::TENANT_ERROR_NONE;
    }
    const User* root = users_.Find("User:root");
    if (root == nullptr || !root->is_root) {
      return root == nullptr ? v1::TENANT_ERROR_ROOT_USER_MISSING
                             : v1::TENANT_ERROR_ROOT_ROLE_MISSING;
    }
    Unbind(kAnonymous);
    record_.set_change("enable authentication");  // etcd does not count this change
    return v1::TENANT_ERROR_NONE;
  }

  v1::TenantError Disable() {
    if (!users_.is_authentication_on()) {
      return v1::TENANT_ERROR_NONE;
    }
    v1::TenantBinding anonymous;
    anonymous.set_principal(std::string(kAnonymous));
    SetRole(anonymous, kRootRole, true);
    Unbind(kAnonymous);
    Bind(std::move(anonymous));
    return Done("disable authentication");
  }

  v1::TenantError AddUser() {
    if (change_.user().empty()) {
      return v1::TENANT_ERROR_USER_EMPTY;
    }
    if (user() != nullptr) {
      return v1::TENANT_ERROR_USER_EXISTS;
    }
    if (!IsValidUserName(change_.user()) || principal_ == kAnonymous ||
        (change_.has_password() && !IsValidPassword(change_.password()))) {
      return v1::TENANT_ERROR_INVALID_AUTH_CHANGE;
    }
    v1::TenantBinding binding;
    binding.set_principal(principal_);
    binding.set_only_roles(true);
    binding.set_is_local(true);
    if (change_.has_password()) {
      *binding.mutable_password() = password_;
    }
    Bind(std::move(binding));
    return Done("add " + principal_);
  }

  v1::TenantError DeleteUser() {
    if (protects_root() && change_.user() == "root") {
      return v1::TENANT_ERROR_INVALID_AUTH_CHANGE;
    }
    return user() != nullptr && Unbind(principal_) ? Done("delete " + principal_)
                                                   : v1::TENANT_ERROR_USER_NOT_FOUND;
  }

  v1::TenantError SetPassword() {
    v1::TenantBinding* binding = user();
    if (binding == nullptr) {
      return v1::TENANT_ERROR_USER_NOT_FOUND;
    }
    if (!IsValidPassword(change_.password())) {
      return v1::TENANT_ERROR_INVALID_AUTH_CHANGE;
    }
    // As in etcd, a user without a password never gets one, and open streams continue.
    if (binding->has_password() && PasswordVersionOf(*binding) != change_.same_version()) {
      *binding->mutable_password() = password_;
      binding->mutable_password()->set_first_version(users_.Find(principal_)->stream_version());
    } else if (binding->has_password()) {
      AddMissingEtcdHash(password_, *binding->mutable_password());
    }
    return Done("set the password of " + principal_);
  }

  v1::TenantError GrantRole() {
    if (user() == nullptr) {
      return v1::TENANT_ERROR_USER_NOT_FOUND;
    }
    if (change_.role() != kRootRole && role() == nullptr) {
      return v1::TENANT_ERROR_ROLE_NOT_FOUND;
    }
    return SetRole(*user(), change_.role(), true)
               ? Done(fmt::format("grant role {} to {}", change_.role(), principal_))
               : v1::TENANT_ERROR_NONE;
  }

  v1::TenantError RevokeRole() {
    if (protects_root() && change_.user() == "root" && change_.role() == kRootRole) {
      return v1::TENANT_ERROR_INVALID_AUTH_CHANGE;
    }
    if (user() == nullptr) {
      return v1::TENANT_ERROR_USER_NOT_FOUND;
    }
    return SetRole(*user(), change_.role(), false)
               ? Done(fmt::format("revoke role {} from {}", change_.role(), principal_))
               : v1::TENANT_ERROR_ROLE_NOT_GRANTED;
  }

  v1::TenantError AddRole() {
    if (change_.role().empty()) {
      return v1::TENANT_ERROR_ROLE_EMPTY;
    }
    if (role() != nullptr) {
      return v1::TENANT_ERROR_ROLE_EXISTS;
    }
    if (!IsValidUserName(change_.role())) {
      return v1::TENANT_ERROR_INVALID_AUTH_CHANGE;
    }
    v1::TenantRole added;
    added.set_name(change_.role());
    InsertSorted(*record_.mutable_roles(), std::move(added),
                 [](const auto& item) -> const std::string& { return item.name(); });
    return Done("add role " + change_.role());
  }

  v1::TenantError DeleteRole() {
    if (protects_root() && change_.role() == kRootRole) {
      return v1::TENANT_ERROR_INVALID_AUTH_CHANGE;
    }
    if (!EraseIf(*record_.mutable_roles(),
                 [this](const auto& item) { return item.name() == change_.role(); })) {
      return v1::TENANT_ERROR_ROLE_NOT_FOUND;
    }
    for (v1::TenantBinding& binding : *record_.mutable_bindings()) {
      if (binding.principal() != kAnonymous) {
        SetRole(binding, change_.role(), false);
      }
    }
    return Done("delete role " + change_.role());
  }

  v1::TenantError GrantPermission() {
    if (!change_.has_permission()) {
      return v1::TENANT_ERROR_PERMISSION_NOT_GIVEN;
    }
    const Permission& permission = change_.permission();
    if (!IsValidPermission(permission) || !(permission.reads() || permission.writes())) {
      return v1::TENANT_ERROR_INVALID_AUTH_CHANGE;
    }
    if (role() == nullptr) {
      return v1::TENANT_ERROR_ROLE_NOT_FOUND;
    }
    EraseIf(*role()->mutable_permissions(), HasSameRange());
    InsertSorted(*role()->mutable_permissions(), permission,
                 [](const auto& item) -> const std::string& { return item.key(); });
    return Done("grant a permission to role " + change_.role());
  }

  v1::TenantError RevokePermission() {
    if (role() == nullptr) {
      return v1::TENANT_ERROR_ROLE_NOT_FOUND;
    }
    return EraseIf(*role()->mutable_permissions(), HasSameRange())
               ? Done("revoke a permission from role " + change_.role())
               : v1::TENANT_ERROR_PERMISSION_NOT_GRANTED;
  }

  const Users& users_;  // before the change
  const Change& change_;
  const v1::TenantBinding::Password password_;  // of the change
  const std::string principal_;
  v1::TenantRecord& record_;
};

bool AddsUserData(const v1::TenantAuthChange& change) {
  using Change = v1::TenantAuthChange;
  return change.kind() == Change::KIND_ADD_USER || change.kind() == Change::KIND_ADD_ROLE ||
         change.kind() == Change::KIND_GRANT_ROLE || change.kind() == Change::KIND_GRANT_PERMISSION;
}

}  // namespace

WriteDecision DecideAuthChange(const MetadataImage& image, const Tenant& tenant,
                               const v1::TenantWrite& write) {
  if (image.tenants().PortOf(*tenant.settings) == kSharedPort) {
    return {v1::TENANT_ERROR_SHARED_PORT};
  }
  v1::TenantRecord record = tenant.ToRecord();
  record.set_port(image.tenants().PortOf(record));
  WriteDecision decision{.work = CountItems(record) * kWorkOfChange +
                                 WorkOfBytes(record.ByteSizeLong())};
  decision.outcome.set_revision(record.revision());
  decision.error = AuthEditor(image.features(), tenant, write.auth(), record).Apply();
  if (decision.error != v1::TENANT_ERROR_NONE || record.change().empty()) {
    return decision;
  }
  if (AddsUserData(write.auth()) && !IsWithinUserLimits(record)) {
    decision.error = v1::TENANT_ERROR_TOO_MANY_USERS;
    return decision;
  }
  record.set_change(fmt::format("{}, as {}", record.change(), write.principal()));
  record.set_is_open_confirmed(record.is_open_confirmed() && IsOpenDespiteCredentials(record));
  record.DiscardUnknownFields();
  *decision.record.mutable_tenant() = std::move(record);
  return decision;
}

}  // namespace kvorum::tenants
