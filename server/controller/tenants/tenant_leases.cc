#include "server/controller/tenants/tenant_leases.h"

#include <algorithm>
#include <chrono>

#include "server/base/background_free.h"
#include "server/base/mutants.h"
#include "server/commands/tenants/tenant_writes.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::controller {
namespace {

// A lease cannot end while its tenant has an open revision.
constexpr Duration kExpiryPause = std::chrono::milliseconds(100);

// Returns true if the tenant serves, or waits only for its jump. `tenant` can be null.
bool IsInService(const tenants::Tenant* tenant) {
  return tenant != nullptr && tenant->settings->state() == v1::TENANT_STATE_SERVING &&
         !tenant->settings->is_frozen();
}

}  // namespace

void TenantLeases::Restart(TenantId tenant) {
  Expiries& expiries = expiries_[tenant];
  expiries.is_restarting = true;
  expiries.last_restarted.reset();
  turns_.Schedule(tenant, TimePoint());
}

void TenantLeases::Drop(TenantId tenant) {
  turns_.Cancel(tenant);
  if (auto dropped = expiries_.extract(tenant)) {
    DiscardInBackground(std::move(dropped.mapped()));
  }
}

void TenantLeases::Clear() {
  turns_.Clear();
  DiscardInBackground(std::exchange(expiries_, {}));
}

void TenantLeases::Extend(TimePoint now, TenantId tenant, tenants::LeaseId lease,
                          int64_t ttl_seconds) {
  const Duration ttl = std::chrono::seconds(ttl_seconds);
  const TimePoint deadline = now < kNever - ttl ? now + ttl : kNever;
  expiries_[tenant].deadlines.Set(lease, deadline);
  turns_.Schedule(tenant, deadline);
}

void TenantLeases::Forget(TenantId tenant, tenants::LeaseId lease) {
  expiries_[tenant].deadlines.Remove(lease);
}

bool TenantLeases::Answer(TimePoint now, const v1::ReadBarrierRequest& request,
                          v1::ReadBarrierResponse& response) {
  Permits permits;
  bool is_committed = true;
  for (const v1::LeaseQuery& query : request.leases()) {
    *response.add_leases() = AnswerQuery(now, query, permits, is_committed);
  }
  return is_committed;
}

v1::LeaseAnswer TenantLeases::AnswerQuery(TimePoint now, const v1::LeaseQuery& query,
                                          Permits& permits, bool& is_committed) {
  const tenants::LeaseId id(query.lease_id());
  const auto check_access = [&](const MetadataImage& image) {
    return tenants::CheckForwarded(image.acls(), image.tenants().Find(TenantId(query.tenant_id())),
                                   generation_, query, query.renews());
  };
  const tenants::Tenant* tenant = plan_.latest()->tenants().Find(TenantId(query.tenant_id()));
  v1::LeaseAnswer answer;
  answer.set_error(check_access(*plan_.latest()));
  tenants::Work work = tenants::kWorkOfEntry;
  if (answer.error() == v1::TENANT_ERROR_NONE && query.renews()) {
    const tenants::User* user = tenant->users->Find(query.principal());
    const auto [permit, is_new] = permits.try_emplace({user, id});
    if (is_new) {
      work += tenants::WorkOfCovering(user->writes, tenant->keyspace.leases().Find(id));
      permit->second = tenants::CoversLease(user->writes, tenant->keyspace, id);
    }
    answer.set_error(permit->second ? v1::TENANT_ERROR_NONE : v1::TENANT_ERROR_DENIED);
  }
  if (tenant != nullptr) {
    accounts_[tenant->id()].Charge({.user = query.principal()}, {.work = work});
  }
  const tenants::Lease* lease = nullptr;
  if (answer.error() == v1::TENANT_ERROR_NONE) {
    lease = tenant->FindLiveLease(id);
    answer.set_error(lease == nullptr ? v1::TENANT_ERROR_LEASE_NOT_FOUND : v1::TENANT_ERROR_NONE);
  }
  // The grant can be committed before the binding is, or before the end of its import.
  is_committed = is_committed && lease != nullptr && lease->granted_at < plan_.committed_end() &&
                 check_access(*plan_.committed()) == v1::TENANT_ERROR_NONE;
  if (lease == nullptr) {
    return answer;
  }
  const Deadlines<tenants::LeaseId>& deadlines = expiries_[tenant->id()].deadlines;
  bool extends = query.renews() || !deadlines.Contains(id);
  KVORUM_MUTANT(TenantRenewalForgotten, extends = !query.renews() && extends);
  if (extends) {
    Extend(now, tenant->id(), id, lease->ttl_seconds);
  }
  const Duration remaining = deadlines.Find(id).value_or(now) - now;
  answer.set_ttl_seconds(lease->ttl_seconds);
  answer.set_remaining_seconds(std::max<int64_t>(remaining / std::chrono::seconds(1), 0));
  return answer;
}

void TenantLeases::HandleTimer(Now now, const std::function<void(TenantId)>& on_written) {
  turns_.Run(now.now, tenants::LeaderAllowance(slice_), [&](TenantId id, tenants::Work& budget) {
    const tenants::Tenant* tenant = plan_.latest()->tenants().Find(id);
    if (!IsInService(tenant)) {
      Drop(id);
    } else if (expiries_[id].is_restarting) {
      ContinueRestart(now.now, *tenant, budget);
    } else if (EndLeases(now, id, budget)) {
      on_written(id);
    }
  });
}

void TenantLeases::ContinueRestart(TimePoint now, const tenants::Tenant& tenant,
                                   tenants::Work& budget) {
  Expiries& expiries = expiries_.at(tenant.id());
  std::optional<tenants::LeaseId>& last = expiries.last_restarted;
  const tenants::Keyspace::Leases& leases = tenant.keyspace.leases();
  auto next = last.has_value() ? leases.upper_bound(*last) : leases.begin();
  for (; next != leases.end() && budget > tenants::kNoWork; ++next) {
    Extend(now, tenant.id(), next->key, next->value.ttl_seconds);
    last = next->key;
    budget -= tenants::kWorkOfChange;
  }
  expiries.is_restarting = next != leases.end();
  turns_.Schedule(tenant.id(), expiries.is_restarting ? now : expiries.deadlines.Next());
}

bool TenantLeases::EndLeases(Now now, TenantId id, tenants::Work& budget) {
  Expiries& expiries = expiries_.at(id);
  bool has_written = false;
  while (budget > tenants::kNoWork) {
    const std::optional<tenants::LeaseId> due = expiries.deadlines.FirstDue(now.now);
    if (!due.has_value()) {
      break;
    }
    const tenants::Tenant* tenant = plan_.latest()->tenants().Find(id);
    if (tenant->open.has_value()) {
      turns_.Schedule(id, now.now + kExpiryPause);
      return has_written;
    }
    expiries.deadlines.Remove(*due);
    budget -= tenants::kWorkOfSearch;
    // The jump comes first, because a revision before it could repeat one of the lost history.
    if (!tenant->Serves(generation_)) {
      Extend(now.now, id, *due, tenants::kMinLeaseSeconds);
    } else if (auto end = tenants::DecideLeaseEnd(*tenant, *due, slice_); end.has_record()) {
      budget -= tenants::kWorkOfBatch + end.work;
      tenants::AddOrigin(now.wall_ms, /*user=*/"", /*address=*/"", end.record);
      plan_.AppendBatch(now, {std::move(end.record)});
      has_written = true;
    }
  }
  turns_.Schedule(id, expiries.deadlines.Next());
  return has_written;
}

}  // namespace kvorum::controller
