#include "server/commands/tenants/tenant_reads.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/tenants/tenants_commands.h"
#include "server/metadata/tenants/range_reader.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum {
namespace {

// A page ends with the item that reaches one of these.
constexpr int64_t kTenantPageWork = 5'000;
constexpr size_t kTenantPageBytes = size_t{512} << 10;

void AddLeasePage(const tenants::Keyspace& keyspace, const v1::ReadTenantRequest& request,
                  v1::ReadTenantResponse& response) {
  const tenants::Keyspace::Leases& leases = keyspace.leases();
  auto at = request.has_after_lease() ? leases.upper_bound(tenants::LeaseId(request.after_lease()))
                                      : leases.begin();
  for (; at != leases.end() && response.leases_size() < kTenantPageWork; ++at) {
    v1::TenantLeaseRecord& lease = *response.add_leases();
    lease.set_lease_id(at->key.value());
    lease.set_ttl_seconds(at->value.ttl_seconds);
  }
  response.set_has_more(at != leases.end());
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
    bytes += AddReadKey(reader, request.content(), response);
    if (bytes >= kTenantPageBytes || reader.steps() >= kTenantPageWork) {
      response.set_has_more(true);
      response.set_last_key(std::string(reader.key()));
      return;
    }
  }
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
  response.set_revision(request.revision() == 0 ? keyspace.revision().value() : request.revision());
  KVORUM_RETURN_IF_ERROR(CheckRetained(*tenant, tenants::Revision(response.revision())));
  if (request.content() == v1::ReadTenantRequest::CONTENT_LEASES) {
    AddLeasePage(keyspace, request, response);
  } else {
    AddKeyPage(keyspace, request, response);
  }
  return response;
}

}  // namespace kvorum
