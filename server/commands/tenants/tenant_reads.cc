#include "server/commands/tenants/tenant_reads.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/tenants/tenants_commands.h"
#include "server/metadata/tenants/range_reader.h"
#include "server/metadata/tenants/strangers.h"
#include "server/metadata/tenants/tenant.h"
#include "server/metadata/tenants/work.h"

namespace kvorum {
namespace {

// A page ends with the item that reaches one of these.
constexpr size_t kTenantPageBytes = size_t{512} << 10;

void AddLeasePage(const tenants::Keyspace& keyspace, const v1::ReadTenantRequest& request,
                  v1::ReadTenantResponse& response) {
  const tenants::Keyspace::Leases& leases = keyspace.leases();
  auto at = request.has_after_lease() ? leases.upper_bound(tenants::LeaseId(request.after_lease()))
                                      : leases.begin();
  for (; at != leases.end() &&
         response.leases_size() * tenants::kWorkOfItem < tenants::kPageAllowance;
       ++at) {
    v1::TenantLeaseRecord& lease = *response.add_leases();
    lease.set_lease_id(at->key.value());
    lease.set_ttl_seconds(at->value.ttl_seconds);
  }
  response.set_has_more(at != leases.end());
}

// Adds the reader's key if it differs from the present one. Returns the bytes that it has examined.
size_t AddDifference(const tenants::Keyspace& keyspace, const tenants::RangeReader& reader,
                     bool with_rewritten, v1::ReadTenantResponse& response) {
  if (!reader.next_change().has_value()) {
    return 0;
  }
  const tenants::KeyVersion* earlier = reader.version();
  const tenants::KeyVersion* live = keyspace.keys().Find(reader.key());
  const auto then = earlier == nullptr ? tenants::KeyVersion::Fields() : earlier->fields();
  const auto now = live == nullptr ? tenants::KeyVersion::Fields() : live->fields();
  const bool has_both = earlier != nullptr && live != nullptr;
  const tenants::KeyVersion* last =
      with_rewritten ? FindDeletedVersion(keyspace, reader.key()) : nullptr;
  const bool last_had_lease = last != nullptr && last->fields().lease != tenants::kNoLease;
  const bool was_rewritten = last != nullptr && !last_had_lease &&
                             (earlier == nullptr || earlier->value() != last->value());
  if (was_rewritten ||
      (has_both ? then.lease != now.lease || earlier->value() != live->value() : earlier != live)) {
    v1::ReadTenantResponse::Difference& difference = *response.add_differences();
    difference.set_key(std::string(reader.key()));
    difference.set_earlier_mod_revision(then.mod_revision.value());
    difference.set_mod_revision(now.mod_revision.value());
    difference.set_has_lease(then.lease != tenants::kNoLease || now.lease != tenants::kNoLease ||
                             last_had_lease);
    difference.set_was_rewritten(was_rewritten);
  }
  const bool has_compared = has_both || (earlier != nullptr && last != nullptr);
  return reader.key().size() + (has_compared ? earlier->value().size() : 0);
}

// SCRAM keys stay in the cluster, because etcd cannot use them.
void AddUsersForExport(const v1::TenantRecord& settings, v1::ReadTenantResponse& response) {
  response.set_stranger_access(tenants::StrangerAccessOf(settings));
  *response.mutable_users()->mutable_roles() = settings.roles();
  for (const v1::TenantBinding& binding : settings.bindings()) {
    v1::TenantBinding& user = *response.mutable_users()->add_users() = binding;
    if (binding.has_password()) {
      user.clear_password();
      user.mutable_password()->set_bcrypt(tenants::EtcdHashOf(binding.password()));
    }
  }
}

// Adds the reader's key if the request asks for it. Returns the bytes that this has added.
size_t AddReadKey(const tenants::RangeReader& reader, v1::ReadTenantRequest::Content content,
                  v1::ReadTenantResponse& response) {
  const tenants::KeyVersion* version = reader.version();
  if (version == nullptr) {
    return 0;
  }
  if (content == v1::ReadTenantRequest::CONTENT_KEYS) {
    v1::TenantKey& key = *response.add_keys();
    version->ToRecord(key);
    key.clear_index();
    return static_cast<size_t>(version->charged_bytes());
  }
  v1::ReadTenantResponse::Size& size = *response.add_sizes();
  size.set_key(std::string(reader.key()));
  size.set_bytes(version->charged_bytes());
  return reader.key().size();
}

void AddKeyPage(const tenants::Keyspace& keyspace, const v1::ReadTenantRequest& request,
                v1::ReadTenantResponse& response) {
  const std::string_view prefix = request.prefix();
  const std::string_view after = request.after_key();
  tenants::RangeReader reader(keyspace, {prefix, std::string_view("\0", 1)},
                              tenants::Place::After(tenants::Revision(response.revision())),
                              after < prefix ? std::string_view() : after);
  for (size_t bytes = 0; reader.Next() && reader.key().starts_with(prefix);) {
    bytes += request.content() == v1::ReadTenantRequest::CONTENT_DIFFERENCES
                 ? AddDifference(keyspace, reader, request.with_rewritten(), response)
                 : AddReadKey(reader, request.content(), response);
    if (bytes >= kTenantPageBytes || reader.work() >= tenants::kPageAllowance) {
      response.set_has_more(true);
      response.set_last_key(std::string(reader.key()));
      return;
    }
  }
}

absl::StatusOr<tenants::Revision> ChooseReadRevision(const tenants::Keyspace& keyspace,
                                                     const v1::ReadTenantRequest& request) {
  if (request.revision() != 0 || request.time_ms() == 0) {
    return request.revision() == 0 ? keyspace.revision() : tenants::Revision(request.revision());
  }
  const tenants::Origins& origins = keyspace.origins();
  if (const std::optional<tenants::Revision> found =
          origins.RevisionAt(request.time_ms(), keyspace.revision())) {
    return std::max(*found, keyspace.oldest_retained());  // revisions between them have no changes
  }
  if (origins.empty()) {
    return InvalidRequest("no revision of the tenant has a time; name a revision instead");
  }
  const int64_t oldest_seconds = (origins.oldest_time_ms() + 999) / 1000;
  return MakeError(ErrorReason::POSITION_DISCARDED,
                   fmt::format("the times of the history reach back only to {:%FT%TZ}",
                               fmt::gmtime(oldest_seconds)));
}

}  // namespace

absl::StatusOr<const tenants::Tenant*> FindCompleteTenant(const MetadataImage& image,
                                                          std::string_view name) {
  KVORUM_ASSIGN_OR_RETURN(const tenants::Tenant* tenant, FindTenant(image, name));
  if (tenant->settings->state() != v1::TENANT_STATE_SERVING) {
    return InvalidRequest(
        fmt::format("an import into the tenant {} has not finished; wait, or repeat it", name));
  }
  return tenant;
}

const tenants::KeyVersion* FindDeletedVersion(const tenants::Keyspace& keyspace,
                                              std::string_view key) {
  if (keyspace.keys().Contains(key)) {
    return nullptr;
  }
  // Every deletion has a landmark.
  const auto* last =
      keyspace.landmarks().FindLast([key](const auto& landmark) { return landmark.first <= key; });
  return last != nullptr && last->key.first == key ? &last->value : nullptr;
}

absl::Status CheckRetained(const tenants::Tenant& tenant, tenants::Revision revision) {
  const tenants::Keyspace& keyspace = tenant.keyspace;
  if (revision > keyspace.revision()) {
    return InvalidRequest(fmt::format("the revision {} is in the future; the tenant is at {}",
                                      revision, keyspace.revision()));
  }
  if (const tenants::Revision oldest = keyspace.oldest_retained(); revision < oldest) {
    return MakeError(ErrorReason::POSITION_DISCARDED,
                     fmt::format("the history no longer has the revision {}, and starts at {}",
                                 revision, oldest));
  }
  return absl::OkStatus();
}

absl::StatusOr<v1::ReadTenantResponse> Query(const QueryContext& context,
                                             const v1::ReadTenantRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const tenants::Tenant* tenant,
                          FindCompleteTenant(context.image, request.name()));
  if (request.content() == v1::ReadTenantRequest::CONTENT_UNSPECIFIED ||
      !v1::ReadTenantRequest::Content_IsValid(request.content())) {
    return InvalidRequest("the request names no known content");
  }
  const tenants::Keyspace& keyspace = tenant->keyspace;
  v1::ReadTenantResponse response;
  response.set_tenant_id(tenant->id().value());
  KVORUM_ASSIGN_OR_RETURN(const tenants::Revision revision, ChooseReadRevision(keyspace, request));
  KVORUM_RETURN_IF_ERROR(CheckRetained(*tenant, revision));
  response.set_revision(revision.value());
  if (request.with_users()) {
    AddUsersForExport(*tenant->settings, response);
  }
  if (request.content() == v1::ReadTenantRequest::CONTENT_LEASES) {
    AddLeasePage(keyspace, request, response);
  } else {
    AddKeyPage(keyspace, request, response);
  }
  return response;
}

}  // namespace kvorum
