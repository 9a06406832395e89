// The steps of an import into a tenant.

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/tenants/access_guard.h"
#include "server/commands/tenants/port_identity.h"
#include "server/commands/tenants/tenant_access.h"
#include "server/commands/tenants/tenant_credentials.h"
#include "server/commands/tenants/tenant_ports.h"
#include "server/commands/tenants/tenant_writes.h"
#include "server/commands/tenants/tenants_commands.h"
#include "server/metadata/tenants/lock_wait.h"

namespace kvorum {
namespace {

using ImportStep = v1::ImportTenantRequest;

constexpr int kMaxImportItems = 10'000;
constexpr size_t kMaxImportBytes = size_t{3584} << 10;
// Leaves room for every later jump.
constexpr int64_t kMaxImportedRevision = int64_t{1} << 60;

absl::StatusOr<v1::TenantRecord> BeginTenantImport(const tenants::Tenant& tenant,
                                                   const ImportStep& request, bool waits) {
  const int64_t revision = request.begin().revision();
  if (revision < 1 || revision > kMaxImportedRevision) {
    return InvalidRequest(fmt::format("the file's revision is {}; it must be 1 to {}", revision,
                                      kMaxImportedRevision));
  }
  const tenants::Keyspace& keyspace = tenant.keyspace;
  if (request.begin().requires_frozen() && !tenant.settings->is_frozen()) {
    return InvalidRequest(fmt::format("the tenant {} is not frozen", request.name()));
  }
  const bool may_delete = request.begin().replace() || (request.begin().requires_frozen() &&
                                                        tenant.settings->is_unused_import());
  if (!may_delete && tenant.settings->state() == v1::TENANT_STATE_SERVING &&
      !(keyspace.keys().empty() && keyspace.leases().empty())) {
    return InvalidRequest(
        fmt::format("the tenant {} has {} keys and {} leases; use --replace to delete them first",
                    request.name(), keyspace.keys().size(), keyspace.leases().size()));
  }
  v1::TenantRecord record = tenant.ToRecord();
  record.set_state(keyspace.empty() && !waits ? v1::TENANT_STATE_IMPORTING
                                              : v1::TENANT_STATE_CLEARING);
  record.set_import_id(request.import_id());
  record.set_import_revision(revision);
  record.set_change("begin an import");
  return record;
}

absl::Status CheckImportedLeases(const TenantsImage& image, const tenants::Tenant& tenant,
                                 const ImportStep::Content& content) {
  size_t added = 0;
  for (const v1::TenantLeaseRecord& lease : content.leases()) {
    if (lease.lease_id() == 0 || lease.ttl_seconds() < 1 ||
        lease.ttl_seconds() > tenants::kMaxLeaseSeconds) {
      return InvalidRequest(fmt::format("the lease {:x} with a time to live of {} s is invalid",
                                        lease.lease_id(), lease.ttl_seconds()));
    }
    added += tenant.keyspace.leases().Contains(tenants::LeaseId(lease.lease_id())) ? 0 : 1;
  }
  if (std::cmp_greater(tenant.keyspace.leases().size() + added, tenant.settings->max_leases()) ||
      image.lease_count + added > tenants::kMaxLeasesOfCluster) {
    return MakeError(ErrorReason::LIMIT_EXCEEDED,
                     fmt::format("the import exceeds the tenant's {} leases or the cluster's {}",
                                 tenant.settings->max_leases(), tenants::kMaxLeasesOfCluster));
  }
  return absl::OkStatus();
}

// REQUIRES: `keyspace` has the leases of this step.
absl::Status CheckImportedKeys(const v1::TenantRecord& settings, const tenants::Keyspace& keyspace,
                               const ImportStep::Content& content) {
  int64_t bytes = keyspace.bytes();
  for (const v1::TenantKey& key : content.keys()) {
    const tenants::Lease* lease = keyspace.leases().Find(tenants::LeaseId(key.lease()));
    if (key.key().empty() || key.version() < 1 || key.create_revision() < 1 ||
        key.mod_revision() < key.create_revision() ||
        key.mod_revision() > settings.import_revision() || key.version() > key.mod_revision() ||
        (key.lease() != 0 && lease == nullptr)) {
      return InvalidRequest(fmt::format(
          "the key of revision {} is empty, has impossible revisions, or has an unknown lease",
          key.mod_revision()));
    }
    const tenants::KeyVersion* live = keyspace.keys().Find(std::string_view(key.key()));
    bytes += static_cast<int64_t>(key.key().size() + key.value().size()) +
             tenants::KeyVersion::kOverheadBytes - (live == nullptr ? 0 : live->charged_bytes());
  }
  if (bytes > settings.max_bytes()) {
    return MakeError(ErrorReason::LIMIT_EXCEEDED,
                     fmt::format("the import exceeds the tenant's {} bytes; raise its max_bytes",
                                 settings.max_bytes()));
  }
  return absl::OkStatus();
}

absl::StatusOr<v1::TenantContentRecord> LoadTenantImport(const CommandContext& context,
                                                         const tenants::Tenant& tenant,
                                                         const ImportStep::Content& content) {
  if (content.keys_size() + content.leases_size() > kMaxImportItems ||
      content.ByteSizeLong() > kMaxImportBytes) {
    return MakeError(ErrorReason::REQUEST_TOO_LARGE,
                     fmt::format("a step of an import has at most {} items and {} bytes",
                                 kMaxImportItems, kMaxImportBytes));
  }
  KVORUM_RETURN_IF_ERROR(CheckImportedLeases(context.image.tenants(), tenant, content));
  v1::TenantContentRecord record;
  record.set_tenant_id(tenant.id().value());
  *record.mutable_leases() = content.leases();
  for (v1::TenantLeaseRecord& lease : *record.mutable_leases()) {
    lease.clear_is_longest();
  }
  tenants::Keyspace with_leases = tenant.keyspace;
  with_leases.Load(record, context.next_offset);
  KVORUM_RETURN_IF_ERROR(CheckImportedKeys(*tenant.settings, with_leases, content));
  *record.mutable_keys() = content.keys();
  for (v1::TenantKey& key : *record.mutable_keys()) {
    key.clear_index();
    key.clear_in_history();
  }
  // The history's times start here, so that an undo can name a time just after the import.
  record.set_trimmed_time_ms(context.wall_ms);
  record.DiscardUnknownFields();
  return record;
}

absl::StatusOr<v1::TenantRecord> FinishTenantImport(const CommandContext& context,
                                                    const tenants::Tenant& tenant,
                                                    const ImportStep::Finish& finish) {
  const size_t keys = tenant.keyspace.keys().size();
  const size_t leases = tenant.keyspace.leases().size();
  if (std::cmp_not_equal(keys, finish.key_count()) ||
      std::cmp_not_equal(leases, finish.lease_count())) {
    return InvalidRequest(
        fmt::format("the tenant has {} keys and {} leases instead of {} and {}; import again", keys,
                    leases, finish.key_count(), finish.lease_count()));
  }
  v1::TenantRecord record = tenant.ToRecord();
  // A base that each import raised would make a later restore of an older backup go backwards.
  bool sets_base =
      record.base_revision() + tenants::JumpDistance(context.wall_ms) <= record.import_revision();
  KVORUM_MUTANT(ImportKeepsBase, sets_base = false);
  KVORUM_MUTANT(ImportRaisesBase, sets_base = true);
  if (sets_base) {
    record.set_base_revision(record.import_revision());
  }
  record.set_revision(std::max(record.revision(), record.import_revision()));
  // A held tenant keeps its old generation, so that an import does not let it serve.
  const bool is_held = IsHeldUntilResume(context.image, record, context.generation);
  tenants::Jump(record, is_held ? record.generation() : context.generation, context.wall_ms);
  tenants::DrawMissingSecret(context.policy.secure_bytes, context.random, record);
  record.set_trimmed(record.revision());
  record.set_state(v1::TENANT_STATE_SERVING);
  record.set_is_unused_import(record.is_frozen());
  record.clear_import_id();
  record.clear_import_revision();
  record.set_change(fmt::format("finish an import of {} keys and {} leases", keys, leases));
  return record;
}

// Returns an empty tenant with the limits and the port of a saved one, and without bindings.
absl::StatusOr<tenants::Tenant> RecreateTenant(const CommandContext& context,
                                               const ImportStep& request) {
  const v1::TenantRecord& saved = request.saved_settings();
  v1::CreateTenantRequest creation;
  creation.set_name(request.name());
  creation.mutable_limits()->set_max_bytes(saved.max_bytes());
  creation.mutable_limits()->set_max_history_bytes(saved.max_history_bytes());
  creation.mutable_limits()->set_max_leases(saved.max_leases());
  creation.mutable_limits()->set_keep_history_ms(tenants::KeepHistoryMs(saved));
  creation.mutable_port()->set_port(tenants::PortText(saved.port()));
  creation.mutable_port()->set_client_ca(saved.client_ca());
  KVORUM_ASSIGN_OR_RETURN(auto created, Execute(context, creation));
  v1::TenantRecord& record = *created.records.front().mutable_tenant();
  // These are restored even if this controller cannot serve them yet.
  record.set_requires_certificate(saved.requires_certificate());
  v1::TenantPort identity;
  tenants::DescribePortIdentity(saved, identity);
  std::vector<std::string> effects;
  KVORUM_RETURN_IF_ERROR(tenants::ChangePortIdentity(identity, record, effects));
  // Its clients may have moved to another store since the freeze.
  record.set_is_frozen(saved.is_frozen());
  // With another base, the jump could end below revisions that the tenant's clients have seen.
  record.set_base_revision(std::clamp<int64_t>(saved.base_revision(), 0, kMaxImportedRevision));
  return tenants::Tenant{.settings = std::make_shared<v1::TenantRecord>(std::move(record))};
}

// Gives `record` the users that the import brings, and checks who can then reach the keys.
absl::Status SettleImportedAccess(const MetadataImage& image, const ImportStep& request,
                                  v1::TenantRecord& record) {
  const v1::TenantRecord before = record;
  if (request.has_saved_settings()) {
    KVORUM_RETURN_IF_ERROR(tenants::RestoreUsers(image, request.saved_settings(), record));
  } else if (request.has_users()) {
    KVORUM_RETURN_IF_ERROR(tenants::ReplaceUsers(image, request.users(), record));
  }
  if (request.has_saved_settings() || request.has_users()) {
    record.set_change(fmt::format("{}, with {} users", record.change(), record.bindings_size()));
  }
  return tenants::GuardAccess(image,
                              {.allows_anonymous = request.allow_anonymous(),
                               .restores_backup = request.has_saved_settings(),
                               .of_file = request.file_stranger_access()},
                              before, record);
}

}  // namespace

absl::StatusOr<CommandResult<v1::ImportTenantResponse>> Execute(
    const CommandContext& context, const v1::ImportTenantRequest& request) {
  const bool recreates = request.has_begin() && request.has_saved_settings() &&
                         context.image.tenants().FindByName(request.name()) == nullptr;
  tenants::Tenant recreated;
  const tenants::Tenant* tenant = &recreated;
  if (recreates) {
    KVORUM_ASSIGN_OR_RETURN(recreated, RecreateTenant(context, request));
  } else {
    KVORUM_ASSIGN_OR_RETURN(tenant, FindTenant(context.image, request.name()));
  }
  if (request.import_id() == 0 || request.step_case() == ImportStep::STEP_NOT_SET) {
    return InvalidRequest("a step of an import needs an import_id, and begin, content or finish");
  }
  CommandResult<v1::ImportTenantResponse> result;
  v1::MetadataRecord& record = result.records.emplace_back();
  if (request.has_begin()) {
    const std::chrono::milliseconds wait =
        tenants::LockWaitOfImport(recreates ? nullptr : tenant, context.generation, request);
    KVORUM_ASSIGN_OR_RETURN(*record.mutable_tenant(),
                            BeginTenantImport(*tenant, request, /*waits=*/wait.count() > 0));
    if (context.image.features().has_tenant_protection()) {  // for a later leader
      record.mutable_tenant()->set_longest_lease_seconds(
          std::max<int64_t>(tenant->longest_lease_seconds, wait / std::chrono::seconds(1)));
    }
    result.response.set_lock_wait_ms(wait.count());
    result.response.set_longer_lease_count(tenants::CountLongerLeases(tenant->keyspace));
  } else if (tenant->settings->state() != v1::TENANT_STATE_IMPORTING ||
             tenant->settings->import_id() != request.import_id()) {
    return InvalidRequest(
        fmt::format("the tenant {} is still being emptied, or another import has replaced this one",
                    request.name()));
  } else if (request.has_content()) {
    KVORUM_ASSIGN_OR_RETURN(*record.mutable_tenant_content(),
                            LoadTenantImport(context, *tenant, request.content()));
  } else {
    KVORUM_ASSIGN_OR_RETURN(*record.mutable_tenant(),
                            FinishTenantImport(context, *tenant, request.finish()));
    result.response.set_revision(record.tenant().revision());
  }
  if (record.has_tenant()) {
    v1::TenantRecord with_users = record.tenant();
    KVORUM_RETURN_IF_ERROR(SettleImportedAccess(context.image, request, with_users));
    if (request.has_finish() || recreates) {
      *record.mutable_tenant() = std::move(with_users);
    }
  }
  return result;
}

}  // namespace kvorum
