#include "server/metadata/tenants/tenants_commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/metadata/acls/acl_filter.h"
#include "server/metadata/credentials/credentials_commands.h"
#include "server/metadata/request_checks.h"
#include "server/metadata/tenants/memory_use.h"
#include "server/metadata/tenants/tenant_writes.h"

namespace kvorum {
namespace {

constexpr size_t kMaxTenants = 1'000;
constexpr size_t kMaxTenantNameBytes = 63;
constexpr int kMaxTenantBindings = 100;
constexpr int64_t kDefaultTenantBytes = int64_t{256} << 20;
constexpr int64_t kLargestTenantBytes = int64_t{1} << 40;
constexpr int64_t kDefaultTenantLeases = 100'000;
constexpr size_t kTenantSecretBytes = 32;
constexpr size_t kSha256KeyBytes = 32;

using TenantBindings = google::protobuf::RepeatedPtrField<v1::TenantBinding>;

absl::Status CheckTenantName(std::string_view name) {
  const bool is_valid =
      !name.empty() && name.size() <= kMaxTenantNameBytes && std::ranges::all_of(name, [](char c) {
        return absl::ascii_isalnum(c) || c == '.' || c == '_' || c == '-';
      });
  return is_valid
             ? absl::OkStatus()
             : InvalidRequest(fmt::format(
                   "the tenant name {} is invalid; use 1 to {} letters, digits, '.', '_' and '-'",
                   ShownText(name), kMaxTenantNameBytes));
}

absl::Status CheckTenantBinding(const v1::TenantBinding& binding) {
  const std::string& principal = binding.principal();
  KVORUM_RETURN_IF_ERROR(ValidateAclPrincipal(principal));
  if (!principal.starts_with("User:") || principal == kEveryPrincipal) {
    return InvalidRequest(
        fmt::format("{} cannot be bound; name one user, as in User:patroni, or use User:ANONYMOUS",
                    ShownText(principal)));
  }
  const v1::TenantBinding::Password& password = binding.password();
  if (binding.has_password() && principal == "User:ANONYMOUS") {
    return InvalidRequest("User:ANONYMOUS needs no password; bind a named user to require one");
  }
  if (binding.has_password() &&
      (password.iterations() < kMinScramIterations || password.iterations() > kMaxScramIterations ||
       password.salt().size() < kMinScramSaltBytes || password.salt().size() > kMaxScramSaltBytes ||
       password.stored_key().size() != kSha256KeyBytes)) {
    return MakeError(ErrorReason::UNACCEPTABLE_CREDENTIAL,
                     fmt::format("a password needs {} to {} iterations, a salt of {} to {} bytes "
                                 "and a stored key of {} bytes",
                                 kMinScramIterations, kMaxScramIterations, kMinScramSaltBytes,
                                 kMaxScramSaltBytes, kSha256KeyBytes));
  }
  return absl::OkStatus();
}

// Copies the limits that are set into `record`, and describes each in `changes`.
absl::Status SetTenantLimits(const v1::TenantLimits& limits, v1::TenantRecord& record,
                             std::vector<std::string>& changes) {
  const auto choose = [&](std::string_view name, int64_t wanted, int64_t largest,
                          int64_t present) -> absl::StatusOr<int64_t> {
    if (wanted < 0 || wanted > largest) {
      return InvalidRequest(fmt::format("{} is {}; use 1 to {}", name, wanted, largest));
    }
    if (wanted == 0 || wanted == present) {
      return present;
    }
    changes.push_back(fmt::format("{} {}", name, wanted));
    return wanted;
  };
  KVORUM_ASSIGN_OR_RETURN(const int64_t bytes, choose("max_bytes", limits.max_bytes(),
                                                      kLargestTenantBytes, record.max_bytes()));
  KVORUM_ASSIGN_OR_RETURN(const int64_t history,
                          choose("max_history_bytes", limits.max_history_bytes(),
                                 kLargestTenantBytes, record.max_history_bytes()));
  KVORUM_ASSIGN_OR_RETURN(
      const int64_t leases,
      choose("max_leases", limits.max_leases(), tenants::kMaxLeasesOfCluster, record.max_leases()));
  record.set_max_bytes(bytes);
  record.set_max_history_bytes(history == 0 ? bytes : history);
  record.set_max_leases(leases);
  return absl::OkStatus();
}

absl::Status CheckTenantBindingCount(size_t count) {
  return count <= kMaxTenantBindings
             ? absl::OkStatus()
             : MakeError(ErrorReason::LIMIT_EXCEEDED,
                         fmt::format("a tenant has at most {} bindings", kMaxTenantBindings));
}

// Applies `unbind` and then `bind` to `record`, and describes each change in `changes`.
absl::Status SetTenantBindings(const TenantsImage& image, const TenantBindings& bind,
                               const google::protobuf::RepeatedPtrField<std::string>& unbind,
                               v1::TenantRecord& record, std::vector<std::string>& changes) {
  KVORUM_RETURN_IF_ERROR(CheckTenantBindingCount(std::max(bind.size(), unbind.size())));
  std::map<std::string, v1::TenantBinding> bindings;
  for (const v1::TenantBinding& binding : record.bindings()) {
    bindings[binding.principal()] = binding;
  }
  for (const std::string& principal : unbind) {
    if (bindings.erase(principal) > 0) {
      changes.push_back("unbind " + principal);
    }
  }
  for (v1::TenantBinding binding : bind) {
    KVORUM_RETURN_IF_ERROR(CheckTenantBinding(binding));
    binding.DiscardUnknownFields();
    if (const tenants::Tenant* other = image.FindByPrincipal(binding.principal());
        other != nullptr && other->id() != record.id()) {
      return MakeError(ErrorReason::DUPLICATE_RESOURCE,
                       fmt::format("{} is bound to the tenant {}; unbind it there first",
                                   ShownText(binding.principal()), other->settings->name()));
    }
    v1::TenantBinding& stored = bindings[binding.principal()];
    if (stored.SerializeAsString() != binding.SerializeAsString()) {
      changes.push_back(fmt::format("bind {}{}{}", binding.principal(),
                                    binding.read_only() ? " read-only" : "",
                                    binding.has_password() ? " with a password" : ""));
      stored = std::move(binding);
    }
  }
  record.clear_bindings();
  for (auto& [principal, binding] : bindings) {
    *record.add_bindings() = std::move(binding);
  }
  return CheckTenantBindingCount(bindings.size());
}

v1::TenantInfo DescribeTenant(const v1::TenantRecord& settings, const tenants::Keyspace& keyspace) {
  v1::TenantInfo info;
  info.set_name(settings.name());
  info.set_id(fmt::format("{:016x}", settings.id()));
  info.set_state(settings.state());
  info.mutable_limits()->set_max_bytes(settings.max_bytes());
  info.mutable_limits()->set_max_history_bytes(settings.max_history_bytes());
  info.mutable_limits()->set_max_leases(settings.max_leases());
  for (const v1::TenantBinding& binding : settings.bindings()) {
    v1::TenantInfo::Binding& shown = *info.add_bindings();
    shown.set_principal(binding.principal());
    shown.set_read_only(binding.read_only());
    shown.set_has_password(binding.has_password());
  }
  info.set_revision(keyspace.revision());
  info.set_compacted_revision(std::max<int64_t>(keyspace.compacted(), 0));
  info.set_key_count(static_cast<int64_t>(keyspace.keys().size()));
  info.set_bytes(keyspace.bytes());
  info.set_history_bytes(keyspace.history_bytes());
  info.set_lease_count(static_cast<int64_t>(keyspace.leases().size()));
  info.set_memory_at_limits(tenants::MemoryAtLimits(settings));
  info.set_disk_at_limits(tenants::DiskAtLimits(settings));
  return info;
}

absl::Status CheckCanCreateTenant(const MetadataImage& image, std::string_view name) {
  KVORUM_RETURN_IF_ERROR(CheckTenantName(name));
  if (image.kafka().is_enabled()) {
    return InvalidRequest("a cluster that serves Kafka cannot have tenants; use another cluster");
  }
  if (image.tenants().by_name.Contains(name)) {
    return MakeError(ErrorReason::DUPLICATE_RESOURCE,
                     fmt::format("the tenant {} already exists", name));
  }
  if (image.tenants().by_name.size() >= kMaxTenants) {
    return MakeError(ErrorReason::LIMIT_EXCEEDED,
                     fmt::format("a cluster has at most {} tenants", kMaxTenants));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<const tenants::Tenant*> FindTenant(const MetadataImage& image,
                                                  std::string_view name) {
  KVORUM_RETURN_IF_ERROR(CheckTenantName(name));
  if (const tenants::Tenant* tenant = image.tenants().FindByName(name)) {
    return tenant;
  }
  return MakeError(ErrorReason::RESOURCE_NOT_FOUND, fmt::format("there is no tenant {}", name));
}

absl::StatusOr<CommandResult<v1::CreateTenantResponse>> Execute(
    const CommandContext& context, const v1::CreateTenantRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckCanCreateTenant(context.image, request.name()));
  const TenantsImage& image = context.image.tenants();
  const tenants::Tenant empty{.settings = std::make_shared<v1::TenantRecord>()};
  v1::TenantRecord record = empty.ToRecord();
  while (record.id() == 0 || image.by_id.Contains(record.id())) {
    record.set_id(context.random.Next());
  }
  while (record.secret().size() < kTenantSecretBytes) {
    record.mutable_secret()->push_back(static_cast<char>(context.random.Next()));
  }
  record.set_name(request.name());
  record.set_state(v1::TENANT_STATE_SERVING);
  record.set_generation(context.generation);
  record.set_max_bytes(kDefaultTenantBytes);
  record.set_max_leases(kDefaultTenantLeases);
  std::vector<std::string> changes = {"create"};
  KVORUM_RETURN_IF_ERROR(SetTenantLimits(request.limits(), record, changes));
  KVORUM_RETURN_IF_ERROR(SetTenantBindings(image, request.bindings(), {}, record, changes));
  record.set_change(fmt::format("{}", fmt::join(changes, ", ")));
  CommandResult<v1::CreateTenantResponse> result;
  *result.response.mutable_tenant() = DescribeTenant(record, empty.keyspace);
  *result.records.emplace_back().mutable_tenant() = std::move(record);
  return result;
}

absl::StatusOr<CommandResult<v1::AlterTenantResponse>> Execute(
    const CommandContext& context, const v1::AlterTenantRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const tenants::Tenant* tenant, FindTenant(context.image, request.name()));
  v1::TenantRecord record = tenant->ToRecord();
  std::vector<std::string> changes;
  KVORUM_RETURN_IF_ERROR(SetTenantLimits(request.limits(), record, changes));
  KVORUM_RETURN_IF_ERROR(SetTenantBindings(context.image.tenants(), request.bind(),
                                           request.unbind(), record, changes));
  CommandResult<v1::AlterTenantResponse> result;
  *result.response.mutable_tenant() = DescribeTenant(record, tenant->keyspace);
  if (!changes.empty()) {
    record.set_change(fmt::format("{}", fmt::join(changes, ", ")));
    *result.records.emplace_back().mutable_tenant() = std::move(record);
  }
  return result;
}

absl::StatusOr<CommandResult<v1::DeleteTenantResponse>> Execute(
    const CommandContext& context, const v1::DeleteTenantRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const tenants::Tenant* tenant, FindTenant(context.image, request.name()));
  CommandResult<v1::DeleteTenantResponse> result;
  v1::TenantRecord& record = *result.records.emplace_back().mutable_tenant() = tenant->ToRecord();
  record.set_state(v1::TENANT_STATE_DELETING);
  record.clear_bindings();
  record.set_change("delete");
  return result;
}

absl::StatusOr<v1::ListTenantsResponse> Query(const QueryContext& context,
                                              const v1::ListTenantsRequest& request) {
  v1::ListTenantsResponse response;
  const auto add = [&response](const tenants::Tenant& tenant) {
    *response.add_tenants() = DescribeTenant(*tenant.settings, tenant.keyspace);
  };
  if (!request.name().empty()) {
    KVORUM_ASSIGN_OR_RETURN(const auto* tenant, FindTenant(context.image, request.name()));
    add(*tenant);
    return response;
  }
  for (const auto& [name, id] : context.image.tenants().by_name) {
    add(*context.image.tenants().Find(id));
  }
  return response;
}

}  // namespace kvorum
