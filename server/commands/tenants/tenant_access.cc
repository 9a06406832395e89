#include "server/commands/tenants/tenant_access.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/acls/acl_filter.h"
#include "server/commands/credentials/credentials_commands.h"
#include "server/commands/tenants/access_guard.h"
#include "server/commands/tenants/port_identity.h"
#include "server/commands/tenants/tenant_ports.h"
#include "server/commands/tenants/user_limits.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum::tenants {
namespace {

using BindingsByPrincipal = std::map<std::string, v1::TenantBinding>;

// Counts the bindings with a built-in role, and those of one request.
absl::Status CheckBindingCount(int64_t count) {
  constexpr int kMaxBindings = 100;
  return count <= kMaxBindings
             ? absl::OkStatus()
             : MakeError(ErrorReason::LIMIT_EXCEEDED,
                         fmt::format("a tenant has at most {} bindings", kMaxBindings));
}

absl::Status CheckUserLimits(const v1::TenantRecord& record) {
  return IsWithinUserLimits(record) ? absl::OkStatus()
                                    : MakeError(ErrorReason::LIMIT_EXCEEDED, kUserLimitsText);
}

absl::Status CheckBindingChange(const v1::TenantBindingChange& change, bool is_new) {
  const std::string& principal = change.principal();
  KVORUM_RETURN_IF_ERROR(ValidateAclPrincipal(principal));
  if (!principal.starts_with(kUserPrefix) || (is_new && principal.find('*') != std::string::npos)) {
    return InvalidRequest(fmt::format(
        "{} cannot be bound; name one user without a wildcard, as in User:patroni, or use "
        "User:ANONYMOUS",
        ShownText(principal)));
  }
  if (principal == kAnonymous && (change.has_password() || change.is_root())) {
    return InvalidRequest("User:ANONYMOUS has no password and no role; bind a named user");
  }
  if (change.has_password() && change.removes_password()) {
    return InvalidRequest("one change cannot both set and remove a password");
  }
  if (change.has_password() &&
      (!IsValidPassword(change.password()) || !change.password().bcrypt().empty())) {
    return MakeError(ErrorReason::UNACCEPTABLE_CREDENTIAL,
                     fmt::format("a password needs {} to {} iterations, a salt of {} to {} bytes "
                                 "and a stored key of 32 bytes",
                                 kMinScramIterations, kMaxScramIterations, kMinScramSaltBytes,
                                 kMaxScramSaltBytes));
  }
  return absl::OkStatus();
}

// Returns the change that sets the access and the password of `binding`.
v1::TenantBindingChange ChangeToBinding(const v1::TenantBinding& binding) {
  v1::TenantBindingChange change;
  change.set_principal(binding.principal());
  change.set_read_only(binding.read_only());
  change.set_removes_password(!binding.has_password());
  if (binding.has_password()) {
    *change.mutable_password() = binding.password();
    change.set_present_key(binding.password().stored_key());
  }
  return change;
}

void ChangePassword(const FeaturesImage& features, const v1::TenantBindingChange& change,
                    v1::TenantBinding& binding) {
  const bool is_same =
      !change.present_key().empty() && change.present_key() == binding.password().stored_key();
  if (change.removes_password()) {
    binding.clear_password();
  } else if (change.has_password() && is_same) {
    AddMissingEtcdHash(StorablePassword(features, change.password()), *binding.mutable_password());
  } else if (change.has_password()) {
    *binding.mutable_password() = StorablePassword(features, change.password());
    binding.mutable_password()->clear_first_version();
  }
}

absl::Status ChangeBinding(const FeaturesImage& features, const v1::TenantRecord& record,
                           const v1::TenantBindingChange& change, BindingsByPrincipal& bindings,
                           std::vector<std::string>& effects) {
  const bool is_new = !bindings.contains(change.principal());
  KVORUM_RETURN_IF_ERROR(CheckBindingChange(change, is_new));
  v1::TenantBinding& binding = bindings[change.principal()];
  const std::string before = binding.SerializeAsString();
  binding.set_principal(change.principal());
  ChangePassword(features, change, binding);
  if (change.has_read_only()) {
    binding.set_read_only(change.read_only());
    binding.clear_only_roles();
  }
  if (change.has_is_root() || (change.read_only() && change.principal() == kAnonymous)) {
    SetRole(binding, kRootRole, change.is_root());
  }
  if (change.read_only() && !binding.roles().empty()) {
    return InvalidRequest(fmt::format(
        "{} has the role {}, so it would not be read-only; revoke the role first, or use --no-root",
        ShownText(change.principal()), ShownText(binding.roles(0))));
  }
  // A name is cluster-wide if only a certificate of the cluster's CA can identify it.
  if (is_new || change.accepts_certificate()) {
    binding.set_is_local(record.port() != kSharedPort && change.principal() != kAnonymous &&
                         !change.accepts_certificate() &&
                         (binding.has_password() || !record.client_ca().empty()));
  }
  if (binding.SerializeAsString() != before) {
    effects.push_back(fmt::format("bind {}{}{}{}", binding.principal(),
                                  binding.read_only() ? " read-only" : "",
                                  HasRole(binding, kRootRole) ? " as root" : "",
                                  binding.has_password() ? " with a password" : ""));
  }
  return absl::OkStatus();
}

void StoreBindings(BindingsByPrincipal bindings, v1::TenantRecord& record) {
  record.clear_bindings();
  for (auto& [principal, binding] : bindings) {
    *record.add_bindings() = std::move(binding);
  }
}

absl::Status ChangeBindings(const FeaturesImage& features, const AccessChange& change,
                            v1::TenantRecord& record, std::vector<std::string>& effects) {
  KVORUM_RETURN_IF_ERROR(CheckBindingCount(
      std::max(change.bind.size() + change.changes.size(), change.unbind.size())));
  BindingsByPrincipal bindings;
  for (const v1::TenantBinding& binding : record.bindings()) {
    bindings[binding.principal()] = binding;
  }
  for (const std::string& principal : change.unbind) {
    if (bindings.erase(principal) > 0) {
      effects.push_back("unbind " + principal);
    }
  }
  for (const v1::TenantBinding& binding : change.bind) {
    KVORUM_RETURN_IF_ERROR(
        ChangeBinding(features, record, ChangeToBinding(binding), bindings, effects));
  }
  for (const v1::TenantBindingChange& one : change.changes) {
    KVORUM_RETURN_IF_ERROR(ChangeBinding(features, record, one, bindings, effects));
  }
  StoreBindings(std::move(bindings), record);
  if (change.bind.empty() && change.changes.empty()) {
    return absl::OkStatus();
  }
  KVORUM_RETURN_IF_ERROR(CheckBindingCount(std::ranges::count_if(
      record.bindings(), [](const v1::TenantBinding& binding) { return !binding.only_roles(); })));
  return CheckUserLimits(record);
}

absl::Status CheckPrincipalsAreFree(const TenantsImage& image, const v1::TenantRecord& record) {
  for (const v1::TenantBinding& binding : record.bindings()) {
    const Tenant* other =
        IsClusterWide(record, binding) ? image.FindByPrincipal(binding.principal()) : nullptr;
    if (other != nullptr && other->id() != TenantId(record.id())) {
      return MakeError(ErrorReason::DUPLICATE_RESOURCE,
                       fmt::format("{} is bound to the tenant {}; unbind it there first",
                                   ShownText(binding.principal()), other->settings->name()));
    }
  }
  return absl::OkStatus();
}

absl::Status ImportRoles(const google::protobuf::RepeatedPtrField<v1::TenantRole>& imported,
                         v1::TenantRecord& record) {
  std::map<std::string, v1::TenantRole> roles;
  for (v1::TenantRole role : imported) {
    auto& permissions = *role.mutable_permissions();
    if (!IsValidUserName(role.name()) || !std::ranges::all_of(permissions, IsValidPermission)) {
      return InvalidRequest(
          fmt::format("the role {} has an invalid name or an empty range", ShownText(role.name())));
    }
    std::stable_sort(permissions.pointer_begin(), permissions.pointer_end(),
                     [](const auto* a, const auto* b) { return a->key() < b->key(); });
    roles[role.name()] = role;
  }
  record.clear_roles();
  for (auto& [name, role] : roles) {
    *record.add_roles() = std::move(role);
  }
  return absl::OkStatus();
}

absl::StatusOr<v1::TenantBinding> ImportUser(const v1::TenantBinding& user,
                                             const v1::TenantRecord& record) {
  const std::string_view principal = user.principal();
  if (!principal.starts_with(kUserPrefix) || principal == kAnonymous ||
      !IsValidUserName(principal.substr(kUserPrefix.size()))) {
    return InvalidRequest(fmt::format("{} is not a valid name of a user", ShownText(principal)));
  }
  if (user.has_password() && !IsValidPassword(user.password())) {
    return MakeError(ErrorReason::UNACCEPTABLE_CREDENTIAL,
                     fmt::format("the password of {} is not a bcrypt hash with a cost of at most "
                                 "{}; change it in etcd",
                                 ShownText(principal), kMaxBcryptCost));
  }
  v1::TenantBinding binding;
  binding.set_principal(user.principal());
  binding.set_only_roles(true);
  binding.set_is_local(true);
  if (user.has_password()) {
    *binding.mutable_password() = user.password();
    binding.mutable_password()->clear_first_version();
    binding.mutable_password()->clear_export_hash();
  }
  for (const std::string& role : user.roles()) {
    if (role == kRootRole || FindRole(record, role) != nullptr) {
      SetRole(binding, role, true);
    }
  }
  return binding;
}

absl::Status CheckSavedBinding(const v1::TenantBinding& binding) {
  const std::string& principal = binding.principal();
  const bool is_plain = !binding.has_password() && !binding.only_roles() && !binding.is_local();
  const bool is_valid = principal.starts_with(kUserPrefix) && principal != kUserPrefix &&
                        (principal != kAnonymous || is_plain) &&
                        (!binding.has_password() || IsValidPassword(binding.password())) &&
                        std::ranges::is_sorted(binding.roles());
  return is_valid
             ? absl::OkStatus()
             : InvalidRequest(fmt::format("the saved binding of {} is invalid; use another backup",
                                          ShownText(principal)));
}

}  // namespace

absl::Status ChangeAccess(const CommandContext& context, const AccessChange& change,
                          v1::TenantRecord& record, std::vector<std::string>& effects) {
  const v1::TenantRecord before = record;
  KVORUM_RETURN_IF_ERROR(ChangePort(context, change.port, record, effects));
  KVORUM_RETURN_IF_ERROR(ChangeBindings(context.image.features(), change, record, effects));
  KVORUM_RETURN_IF_ERROR(SettlePort(context.image, change.port, record));
  KVORUM_RETURN_IF_ERROR(CheckPortCanBeServed(context.policy, before, record));
  KVORUM_RETURN_IF_ERROR(CheckPrincipalsAreFree(context.image.tenants(), record));
  const auto is_anonymous = [](const auto& item) { return item.principal() == kAnonymous; };
  const AccessIntent intent{.allows_anonymous = change.allows_anonymous,
                            .binds_anonymous = std::ranges::any_of(change.bind, is_anonymous) ||
                                               std::ranges::any_of(change.changes, is_anonymous)};
  KVORUM_RETURN_IF_ERROR(GuardAccess(context.image, intent, before, record));
  if (record.is_open_confirmed() && !before.is_open_confirmed()) {
    effects.emplace_back("confirm anonymous access");
  }
  return absl::OkStatus();
}

absl::Status RestoreUsers(const MetadataImage& image, const v1::TenantRecord& saved,
                          v1::TenantRecord& record) {
  if (saved.ByteSizeLong() > 2 * kMaxSettingsBytes) {
    return MakeError(ErrorReason::LIMIT_EXCEEDED, kUserLimitsText);
  }
  if (saved.port() != kSharedPort) {
    record.set_port(image.tenants().PortOf(record));
  }
  KVORUM_RETURN_IF_ERROR(ImportRoles(saved.roles(), record));
  BindingsByPrincipal bindings;
  for (const v1::TenantBinding& binding : saved.bindings()) {
    KVORUM_RETURN_IF_ERROR(CheckSavedBinding(binding));
    v1::TenantBinding& restored = bindings[binding.principal()] = binding;
    if (binding.has_password()) {
      *restored.mutable_password() = StorablePassword(image.features(), binding.password());
    }
  }
  StoreBindings(std::move(bindings), record);
  record.set_auth_changes(std::max(record.auth_changes(), saved.auth_changes()) + 1);
  record.DiscardUnknownFields();
  KVORUM_RETURN_IF_ERROR(SettlePort(image, v1::TenantPort(), record));
  KVORUM_RETURN_IF_ERROR(CheckPrincipalsAreFree(image.tenants(), record));
  return CheckUserLimits(record);
}

absl::Status ReplaceUsers(const MetadataImage& image, const v1::ImportTenantRequest::Users& users,
                          v1::TenantRecord& record) {
  record.set_port(image.tenants().PortOf(record));
  if (record.port() == kSharedPort) {
    return InvalidRequest(
        fmt::format("users need a port that the tenant does not share; run `kvorumctl "
                    "tenant alter {} --port PORT`",
                    record.name()));
  }
  if (users.ByteSizeLong() > kMaxSettingsBytes) {
    return MakeError(ErrorReason::LIMIT_EXCEEDED, kUserLimitsText);
  }
  KVORUM_RETURN_IF_ERROR(ImportRoles(users.roles(), record));
  BindingsByPrincipal bindings;
  for (const v1::TenantBinding& user : users.users()) {
    KVORUM_ASSIGN_OR_RETURN(bindings[user.principal()], ImportUser(user, record));
  }
  StoreBindings(std::move(bindings), record);
  record.set_auth_changes(record.auth_changes() + 1);
  record.DiscardUnknownFields();
  return CheckUserLimits(record);
}

}  // namespace kvorum::tenants
