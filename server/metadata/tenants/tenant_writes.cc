#include "server/metadata/tenants/tenant_writes.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/metadata/acls/caller.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::tenants {
namespace {

WriteDecision DecideCompaction(const Tenant& tenant, Revision revision) {
  const Keyspace& keyspace = tenant.keyspace;
  if (revision <= keyspace.compacted()) {
    return {v1::TENANT_ERROR_COMPACTED};
  }
  if (revision > keyspace.revision()) {
    return {v1::TENANT_ERROR_FUTURE_REVISION};
  }
  WriteDecision decision;
  decision.outcome.set_revision(keyspace.revision());
  v1::TenantCompactionRecord& record = *decision.record.mutable_tenant_compaction();
  record.set_tenant_id(tenant.id());
  record.set_compacted(revision);
  record.set_trimmed(keyspace.trimmed());
  return decision;
}

WriteDecision DecideGrant(const TenantsImage& image, const Tenant& tenant,
                          const v1::TenantLeaseRecord& grant, bool may_grow) {
  const Keyspace::Leases& leases = tenant.keyspace.leases();
  if (grant.lease_id() == 0 || leases.Contains(grant.lease_id())) {
    return {v1::TENANT_ERROR_LEASE_EXISTS};
  }
  if (!may_grow) {
    return {v1::TENANT_ERROR_NO_SPACE};
  }
  if (std::cmp_greater_equal(leases.size(), tenant.settings->max_leases()) ||
      image.lease_count >= kMaxLeasesOfCluster) {
    return {v1::TENANT_ERROR_TOO_MANY_LEASES};
  }
  WriteDecision decision;
  decision.outcome.set_revision(tenant.keyspace.revision());
  v1::TenantLeaseRecord& record = *decision.record.mutable_tenant_lease();
  record.set_tenant_id(tenant.id());
  record.set_lease_id(grant.lease_id());
  record.set_ttl_seconds(std::clamp(grant.ttl_seconds(), kMinLeaseSeconds, kMaxLeaseSeconds));
  return decision;
}

WriteDecision DecideMember(const TenantsImage& image, const v1::EtcdMemberRecord& member) {
  WriteDecision decision;
  const std::string* url = image.member_urls.Find(member.node_id());
  if (!image.by_id.empty() && (url == nullptr ? !member.url().empty() : *url != member.url())) {
    decision.record.mutable_etcd_member()->set_node_id(member.node_id());
    decision.record.mutable_etcd_member()->set_url(member.url());
  }
  return decision;
}

}  // namespace

v1::TenantError CheckAccess(const AclsImage& acls, const Tenant* tenant, uint64_t generation,
                            std::string_view principal, bool writes) {
  const v1::TenantBinding* binding = tenant == nullptr ? nullptr : tenant->FindBinding(principal);
  if (binding == nullptr || (writes && binding->read_only()) ||
      (!acls.block_states.empty() && acls.IsBlocked(Caller{.principal = binding->principal()}))) {
    return v1::TENANT_ERROR_DENIED;
  }
  return tenant->Serves(generation) ? v1::TENANT_ERROR_NONE : v1::TENANT_ERROR_NOT_SERVING;
}

v1::TenantError CheckRevision(const Keyspace& keyspace, Revision revision) {
  if (revision > keyspace.revision()) {
    return v1::TENANT_ERROR_FUTURE_REVISION;
  }
  return revision != 0 && revision < keyspace.compacted() ? v1::TENANT_ERROR_COMPACTED
                                                          : v1::TENANT_ERROR_NONE;
}

WriteDecision DecideLeaseEnd(const Tenant& tenant, LeaseId id) {
  const Lease* lease = tenant.keyspace.leases().Find(id);
  if (lease == nullptr) {
    return {v1::TENANT_ERROR_LEASE_NOT_FOUND};
  }
  WriteDecision decision{.work = static_cast<int64_t>(lease->keys.size()) * kWorkOfChange};
  decision.outcome.set_revision(tenant.keyspace.revision() + (lease->keys.empty() ? 0 : 1));
  v1::TenantRevisionRecord& record = *decision.record.mutable_tenant_revision();
  record.set_tenant_id(tenant.id());
  record.set_revision(decision.outcome.revision());
  record.set_ended_lease(id);
  record.set_change_count(static_cast<int32_t>(lease->keys.size()));
  return decision;
}

WriteDecision DecideWrite(const MetadataImage& image, uint64_t generation, bool may_grow,
                          const v1::TenantWrite& write) {
  if (write.has_member()) {
    return DecideMember(image.tenants(), write.member());
  }
  const Tenant* tenant = image.tenants().Find(write.tenant_id());
  if (const v1::TenantError error =
          CheckAccess(image.acls(), tenant, generation, write.principal(), /*writes=*/true);
      error != v1::TENANT_ERROR_NONE) {
    return {error};
  }
  switch (write.command_case()) {
    case v1::TenantWrite::kTransaction:
      return DecideTransaction(*tenant, write.transaction(), may_grow);
    case v1::TenantWrite::kCompactRevision:
      return DecideCompaction(*tenant, write.compact_revision());
    case v1::TenantWrite::kGrant:
      return DecideGrant(image.tenants(), *tenant, write.grant(), may_grow);
    case v1::TenantWrite::kRevokeLease:
      return DecideLeaseEnd(*tenant, write.revoke_lease());
    default:
      return {v1::TENANT_ERROR_DENIED};
  }
}

}  // namespace kvorum::tenants
