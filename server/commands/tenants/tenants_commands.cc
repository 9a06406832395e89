#include "server/commands/tenants/tenants_commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/tenants/access_guard.h"
#include "server/commands/tenants/port_identity.h"
#include "server/commands/tenants/tenant_access.h"
#include "server/commands/tenants/tenant_freeze.h"
#include "server/commands/tenants/tenant_ports.h"
#include "server/commands/tenants/tenant_writes.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/tenants/memory_use.h"
#include "server/metadata/tenants/strangers.h"

namespace kvorum {
namespace {

constexpr size_t kMaxTenants = 1'000;
constexpr size_t kMaxTenantNameBytes = 63;
constexpr int64_t kDefaultTenantBytes = int64_t{256} << 20;
constexpr int64_t kLargestTenantBytes = int64_t{1} << 40;
constexpr int64_t kDefaultTenantLeases = 100'000;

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

// The default is not stored.
absl::Status SetKeptHistory(int64_t wanted_ms, v1::TenantRecord& record,
                            std::vector<std::string>& changes) {
  constexpr int64_t kLongestMs = int64_t{365} * 24 * 3'600'000;
  if (wanted_ms < 0 || wanted_ms > kLongestMs) {
    return InvalidRequest(fmt::format("keep_history_ms is {}; use 0 to a year", wanted_ms));
  }
  if (wanted_ms != tenants::KeepHistoryMs(record)) {
    changes.push_back(fmt::format("keep_history_ms {}", wanted_ms));
  }
  record.clear_keep_history_ms();
  if (wanted_ms != tenants::kDefaultKeepHistoryMs) {
    record.set_keep_history_ms(wanted_ms);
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
  return limits.has_keep_history_ms() ? SetKeptHistory(limits.keep_history_ms(), record, changes)
                                      : absl::OkStatus();
}

void DescribeBinding(const v1::TenantBinding& binding, bool with_salt,
                     v1::TenantInfo::Binding& shown) {
  shown.set_principal(binding.principal());
  shown.set_read_only(binding.read_only());
  shown.set_has_password(binding.has_password());
  shown.set_lacks_etcd_hash(binding.has_password() &&
                            tenants::EtcdHashOf(binding.password()).empty());
  shown.set_only_roles(binding.only_roles());
  *shown.mutable_roles() = binding.roles();
  shown.set_is_local(binding.is_local());
  if (with_salt) {
    shown.set_salt(binding.password().salt());
    shown.set_iterations(binding.password().iterations());
  }
}

enum class TenantDetail { kForList, kAll, kWithSalts };

v1::TenantInfo DescribeTenant(const MetadataImage& image, uint64_t generation,
                              const v1::TenantRecord& settings, const tenants::Keyspace& keyspace,
                              TenantDetail detail = TenantDetail::kAll) {
  v1::TenantInfo info;
  info.set_name(settings.name());
  info.set_id(fmt::format("{:016x}", settings.id()));
  info.set_state(settings.state());
  info.set_stranger_access(tenants::StrangerAccessOf(settings));
  info.set_is_open_confirmed(settings.is_open_confirmed());
  info.set_is_frozen(settings.is_frozen());
  info.set_is_unused_import(settings.is_unused_import());
  info.set_is_held(settings.generation() != generation);
  info.mutable_limits()->set_max_bytes(settings.max_bytes());
  info.mutable_limits()->set_max_history_bytes(settings.max_history_bytes());
  info.mutable_limits()->set_max_leases(settings.max_leases());
  info.mutable_limits()->set_keep_history_ms(tenants::KeepHistoryMs(settings));
  for (const v1::TenantBinding& binding : settings.bindings()) {
    if (detail != TenantDetail::kForList || !binding.only_roles()) {
      DescribeBinding(binding, detail == TenantDetail::kWithSalts, *info.add_bindings());
    }
  }
  v1::TenantPort& port = *info.mutable_port();
  port.set_port(tenants::PortText(image.tenants().PortOf(settings)));
  port.set_requires_certificate(settings.requires_certificate());
  if (detail != TenantDetail::kForList) {
    port.set_client_ca(settings.client_ca());
    tenants::DescribePortIdentity(settings, port);
  }
  info.set_revision(keyspace.revision().value());
  info.set_compacted_revision(std::max<int64_t>(keyspace.compacted().value(), 0));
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
  while (record.id() == 0 || image.by_id.Contains(TenantId(record.id()))) {
    record.set_id(context.random.Next());
  }
  tenants::DrawMissingSecret(context.policy.secure_bytes, context.random, record);
  record.set_name(request.name());
  record.set_state(v1::TENANT_STATE_SERVING);
  record.set_generation(context.generation);
  record.set_max_bytes(kDefaultTenantBytes);
  record.set_max_leases(kDefaultTenantLeases);
  std::vector<std::string> changes = {"create"};
  const google::protobuf::RepeatedPtrField<std::string> no_principals;
  KVORUM_RETURN_IF_ERROR(SetTenantLimits(request.limits(), record, changes));
  KVORUM_RETURN_IF_ERROR(tenants::ChangeAccess(context,
                                               {request.port(), no_principals, request.bindings(),
                                                request.changes(), request.allow_anonymous()},
                                               record, changes));
  record.set_change(fmt::format("{}", fmt::join(changes, ", ")));
  CommandResult<v1::CreateTenantResponse> result;
  *result.response.mutable_tenant() =
      DescribeTenant(context.image, context.generation, record, empty.keyspace);
  *result.records.emplace_back().mutable_tenant() = std::move(record);
  return result;
}

absl::StatusOr<CommandResult<v1::AlterTenantResponse>> Execute(
    const CommandContext& context, const v1::AlterTenantRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const tenants::Tenant* tenant, FindTenant(context.image, request.name()));
  v1::TenantRecord record = tenant->ToRecord();
  std::vector<std::string> changes;
  KVORUM_RETURN_IF_ERROR(SetTenantLimits(request.limits(), record, changes));
  KVORUM_RETURN_IF_ERROR(tenants::ChangeAccess(context,
                                               {request.port(), request.unbind(), request.bind(),
                                                request.changes(), request.allow_anonymous()},
                                               record, changes));
  KVORUM_RETURN_IF_ERROR(tenants::ChangeFreeze(*tenant, request, record, changes));
  CommandResult<v1::AlterTenantResponse> result;
  *result.response.mutable_tenant() =
      DescribeTenant(context.image, context.generation, record, tenant->keyspace);
  if (!changes.empty()) {
    record.set_change(fmt::format("{}", fmt::join(changes, ", ")));
    *result.records.emplace_back().mutable_tenant() = record;
    tenants::NoteVacatedPort(context.image, tenant->ToRecord(), record, result.records);
  }
  return result;
}

absl::StatusOr<CommandResult<v1::DeleteTenantResponse>> Execute(
    const CommandContext& context, const v1::DeleteTenantRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const tenants::Tenant* tenant, FindTenant(context.image, request.name()));
  CommandResult<v1::DeleteTenantResponse> result;
  v1::TenantRecord record = tenant->ToRecord();
  record.set_state(v1::TENANT_STATE_DELETING);
  record.clear_bindings();
  record.clear_roles();
  record.set_change("delete");
  *result.records.emplace_back().mutable_tenant() = record;
  tenants::NoteVacatedPort(context.image, tenant->ToRecord(), record, result.records);
  return result;
}

absl::StatusOr<v1::ListTenantsResponse> Query(const QueryContext& context,
                                              const v1::ListTenantsRequest& request) {
  v1::ListTenantsResponse response;
  const auto add = [&](const tenants::Tenant& tenant, TenantDetail detail) {
    *response.add_tenants() = DescribeTenant(context.image, context.generation, *tenant.settings,
                                             tenant.keyspace, detail);
  };
  if (!request.name().empty()) {
    KVORUM_ASSIGN_OR_RETURN(const auto* tenant, FindTenant(context.image, request.name()));
    add(*tenant, request.with_salts() ? TenantDetail::kWithSalts : TenantDetail::kAll);
    return response;
  }
  for (const auto& [name, id] : context.image.tenants().by_name) {
    add(*context.image.tenants().Find(id), TenantDetail::kForList);
  }
  return response;
}

}  // namespace kvorum
