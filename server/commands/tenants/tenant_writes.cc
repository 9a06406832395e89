#include "server/commands/tenants/tenant_writes.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/commands/tenants/auth_changes.h"
#include "server/commands/tenants/tenant_ports.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/tenants/lock_wait.h"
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
  decision.outcome.set_revision(keyspace.revision().value());
  v1::TenantCompactionRecord& record = *decision.record.mutable_tenant_compaction();
  record.set_tenant_id(tenant.id().value());
  record.set_compacted(revision.value());
  record.set_trimmed(keyspace.trimmed().value());
  return decision;
}

WriteDecision DecideGrant(const MetadataImage& image, const Tenant& tenant,
                          const v1::TenantLeaseRecord& grant) {
  const Keyspace::Leases& leases = tenant.keyspace.leases();
  if (grant.lease_id() == 0 || leases.Contains(LeaseId(grant.lease_id()))) {
    return {v1::TENANT_ERROR_LEASE_EXISTS};
  }
  if (std::cmp_greater_equal(leases.size(), tenant.settings->max_leases()) ||
      image.tenants().lease_count >= kMaxLeasesOfCluster) {
    return {v1::TENANT_ERROR_TOO_MANY_LEASES};
  }
  WriteDecision decision;
  decision.outcome.set_revision(tenant.keyspace.revision().value());
  v1::TenantLeaseRecord& record = *decision.record.mutable_tenant_lease();
  record.set_tenant_id(tenant.id().value());
  record.set_lease_id(grant.lease_id());
  record.set_ttl_seconds(std::clamp(grant.ttl_seconds(), kMinLeaseSeconds, kMaxLeaseSeconds));
  record.set_is_longest(record.ttl_seconds() > tenant.longest_lease_seconds &&
                        record.ttl_seconds() <= kLongestLockSeconds &&
                        image.features().has_tenant_protection());
  return decision;
}

WriteDecision DecideMember(const TenantsImage& image, const v1::EtcdMemberRecord& member) {
  WriteDecision decision;
  if (std::optional<v1::EtcdMemberRecord> change = FindMemberChange(image, member)) {
    *decision.record.mutable_etcd_member() = *std::move(change);
  }
  return decision;
}

WriteDecision DecidePermitted(const MetadataImage& image, const Tenant& tenant, int32_t slice,
                              const v1::TenantWrite& write) {
  switch (write.command_case()) {
    case v1::TenantWrite::kTransaction:
      return DecideTransaction(tenant, write.transaction(), slice);
    case v1::TenantWrite::kCompactRevision:
      return DecideCompaction(tenant, Revision(write.compact_revision()));
    case v1::TenantWrite::kGrant:
      return DecideGrant(image, tenant, write.grant());
    case v1::TenantWrite::kRevokeLease:
      return DecideLeaseEnd(tenant, LeaseId(write.revoke_lease()), slice);
    case v1::TenantWrite::kAuth:
      return DecideAuthChange(image, tenant, write);
    default:
      return {v1::TENANT_ERROR_DENIED};
  }
}

}  // namespace

v1::TenantError CheckRevision(const Keyspace& keyspace, Revision revision) {
  if (revision > keyspace.revision()) {
    return v1::TENANT_ERROR_FUTURE_REVISION;
  }
  return revision != kNoRevision && revision < keyspace.compacted() ? v1::TENANT_ERROR_COMPACTED
                                                                    : v1::TENANT_ERROR_NONE;
}

void CompleteRevision(const Tenant& tenant, size_t change_count, int32_t slice,
                      WriteDecision& decision) {
  decision.outcome.set_revision(tenant.keyspace.revision().value() + (change_count > 0 ? 1 : 0));
  v1::TenantRevisionRecord& record = *decision.record.mutable_tenant_revision();
  record.set_tenant_id(tenant.id().value());
  record.set_revision(decision.outcome.revision());
  record.set_change_count(static_cast<int32_t>(change_count));
  if (slice > 0 && change_count > 1) {
    record.set_remaining(tenant.keyspace.RemainingAfterSlice(record, {}, slice));
  }
  decision.work += (record.remaining() > 0 ? slice : record.change_count()) * kWorkOfChange;
}

void AddOrigin(int64_t wall_ms, std::string_view user, std::string_view address,
               v1::MetadataRecord& record) {
  if (record.tenant_revision().change_count() == 0) {
    return;
  }
  v1::TenantOrigin& origin = *record.mutable_tenant_revision()->mutable_origin();
  origin.set_time_ms(wall_ms);
  origin.mutable_user()->assign(user);
  origin.mutable_address()->assign(address);
}

WriteDecision DecideLeaseEnd(const Tenant& tenant, LeaseId id, int32_t slice) {
  const Lease* lease = tenant.keyspace.leases().Find(id);
  if (lease == nullptr) {
    return {v1::TENANT_ERROR_LEASE_NOT_FOUND};
  }
  WriteDecision decision;
  decision.record.mutable_tenant_revision()->set_ended_lease(id.value());
  CompleteRevision(tenant, lease->keys.size(), slice, decision);
  return decision;
}

WriteDecision DecideWrite(const MetadataImage& image, uint64_t generation, int32_t slice,
                          const v1::TenantWrite& write) {
  if (write.has_member()) {
    return DecideMember(image.tenants(), write.member());
  }
  const Tenant* tenant = image.tenants().Find(TenantId(write.tenant_id()));
  if (const v1::TenantError error =
          CheckForwarded(image.acls(), tenant, generation, write, /*writes=*/true);
      error != v1::TENANT_ERROR_NONE) {
    return {error};
  }
  Work check;
  if (!IsPermitted(*tenant->users->Find(write.principal()), tenant->keyspace, write, check)) {
    return check > kComparisonAllowance
               ? WriteDecision{v1::TENANT_ERROR_TOO_MANY_COMPARED_KEYS}
               : WriteDecision{.error = v1::TENANT_ERROR_DENIED, .work = check};
  }
  WriteDecision decision = DecidePermitted(image, *tenant, slice, write);
  decision.work += check;
  return decision;
}

}  // namespace kvorum::tenants
