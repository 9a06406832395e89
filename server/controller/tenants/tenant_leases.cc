#include "server/controller/tenants/tenant_leases.h"

#include <algorithm>
#include <chrono>

#include "server/base/background_free.h"
#include "server/base/mutants.h"
#include "server/commands/tenants/tenant_writes.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::controller {
namespace {

constexpr int kLeaseDeadlinesPerTurn = 5'000;
constexpr int kLeaseEndsPerTurn = 500;
// A lease cannot end while its tenant has an open revision.
constexpr Duration kExpiryPause = std::chrono::milliseconds(100);

}  // namespace

void TenantLeases::Clear() {
  sweeps_.clear();
  DiscardInBackground(std::exchange(expiries_, {}));
}

void TenantLeases::Extend(TimePoint now, TenantId tenant, tenants::LeaseId lease,
                          int64_t ttl_seconds) {
  const Duration ttl = std::chrono::seconds(ttl_seconds);
  expiries_.Set({tenant, lease}, now < kNever - ttl ? now + ttl : kNever);
}

v1::LeaseAnswer TenantLeases::Answer(TimePoint now, const v1::LeaseQuery& query,
                                     bool& is_committed) {
  const auto check_access = [&](const MetadataImage& image) {
    return tenants::CheckForwarded(image.acls(), image.tenants().Find(TenantId(query.tenant_id())),
                                   generation_, query, query.renews());
  };
  const tenants::Tenant* tenant = plan_.latest()->tenants().Find(TenantId(query.tenant_id()));
  v1::LeaseAnswer answer;
  answer.set_error(check_access(*plan_.latest()));
  if (answer.error() == v1::TENANT_ERROR_NONE && query.renews() &&
      !tenants::CoversLease(tenant->users->Find(query.principal())->writes, tenant->keyspace,
                            tenants::LeaseId(query.lease_id()))) {
    answer.set_error(v1::TENANT_ERROR_DENIED);
  }
  const tenants::Lease* lease = nullptr;
  if (answer.error() == v1::TENANT_ERROR_NONE) {
    lease = tenant->FindLiveLease(tenants::LeaseId(query.lease_id()));
    answer.set_error(lease == nullptr ? v1::TENANT_ERROR_LEASE_NOT_FOUND : v1::TENANT_ERROR_NONE);
  }
  // The grant can be committed before the binding is, or before the end of its import.
  is_committed = is_committed && lease != nullptr && lease->granted_at < plan_.committed_end() &&
                 check_access(*plan_.committed()) == v1::TENANT_ERROR_NONE;
  if (lease == nullptr) {
    return answer;
  }
  const Key key(query.tenant_id(), query.lease_id());
  bool extends = query.renews() || !expiries_.Contains(key);
  KVORUM_MUTANT(TenantRenewalForgotten, extends = !query.renews() && extends);
  if (extends) {
    Extend(now, key.first, key.second, lease->ttl_seconds);
  }
  const Duration remaining = expiries_.Find(key).value_or(now) - now;
  answer.set_ttl_seconds(lease->ttl_seconds);
  answer.set_remaining_seconds(std::max<int64_t>(remaining / std::chrono::seconds(1), 0));
  return answer;
}

void TenantLeases::Sweep(TimePoint now) {
  for (int budget = kLeaseDeadlinesPerTurn; budget > 0 && !sweeps_.empty(); --budget) {
    auto& [id, last] = *sweeps_.begin();
    if (const tenants::Tenant* tenant = plan_.latest()->tenants().Find(id)) {
      const tenants::Keyspace::Leases& leases = tenant->keyspace.leases();
      if (const auto next = last.has_value() ? leases.upper_bound(*last) : leases.begin();
          next != leases.end()) {
        Extend(now, id, next->key, next->value.ttl_seconds);
        last = next->key;
        continue;
      }
    }
    sweeps_.erase(sweeps_.begin());
  }
}

void TenantLeases::HandleTimer(Now now, const std::function<void(TenantId)>& on_written) {
  // An imported lease can have the id, and so the deadline, of one that the import has replaced.
  if (!sweeps_.empty()) {
    Sweep(now.now);
    return;
  }
  int64_t budget = slice_ * tenants::kWorkOfChange;
  for (int i = 0; i < kLeaseEndsPerTurn && budget > 0; ++i) {
    const std::optional<Key> due = expiries_.FirstDue(now.now);
    if (!due.has_value()) {
      return;
    }
    expiries_.Remove(*due);
    const tenants::Tenant* tenant = plan_.latest()->tenants().Find(due->first);
    if (tenant == nullptr || tenant->settings->state() != v1::TENANT_STATE_SERVING) {
      continue;
    }
    // The jump comes first, because a revision before it could repeat one of the lost history.
    if (!tenant->Serves(generation_)) {
      Extend(now.now, due->first, due->second, tenants::kMinLeaseSeconds);
    } else if (tenant->open.has_value()) {
      expiries_.Set(*due, now.now + kExpiryPause);
    } else if (auto end = tenants::DecideLeaseEnd(*tenant, due->second, slice_); end.has_record()) {
      budget -= end.work;
      tenants::AddOrigin(now.wall_ms, /*user=*/"", /*address=*/"", end.record);
      plan_.AppendBatch(now, {std::move(end.record)});
      on_written(due->first);
    }
  }
}

}  // namespace kvorum::controller
