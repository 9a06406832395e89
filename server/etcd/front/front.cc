#include "server/etcd/front/front.h"

#include <algorithm>
#include <utility>

#include "server/base/overloaded.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/calls.h"
#include "server/etcd/front/context.h"

namespace kvorum::etcd {
namespace {

constexpr Duration kTickInterval = std::chrono::milliseconds(500);

using CallFactory = std::shared_ptr<FrontCall> (*)(FrontCall::Start);

CallFactory FactoryOf(Method method) {
  switch (method) {
    case Method::kRange:
    case Method::kRangeStream:
      return &MakeRangeCall;
    case Method::kPut:
    case Method::kDeleteRange:
    case Method::kTxn:
      return &MakeTxnCall;
    case Method::kWatch:
      return &MakeWatchCall;
    case Method::kLeaseGrant:
    case Method::kLeaseRevoke:
    case Method::kLeaseKeepAlive:
    case Method::kLeaseTimeToLive:
    case Method::kLeaseLeases:
      return &MakeLeaseCall;
    case Method::kLock:
    case Method::kUnlock:
    case Method::kCampaign:
    case Method::kProclaim:
    case Method::kLeader:
    case Method::kObserve:
    case Method::kResign:
      return &MakeLockCall;
    case Method::kSnapshot:
      return &MakeSnapshotCall;
    case Method::kAuthenticate:
      return &MakeLoginCall;
    case Method::kAuthEnable:
    case Method::kAuthDisable:
    case Method::kUserAdd:
    case Method::kUserGet:
    case Method::kUserList:
    case Method::kUserDelete:
    case Method::kUserChangePassword:
    case Method::kUserGrantRole:
    case Method::kUserRevokeRole:
    case Method::kRoleAdd:
    case Method::kRoleGet:
    case Method::kRoleList:
    case Method::kRoleDelete:
    case Method::kRoleGrantPermission:
    case Method::kRoleRevokePermission:
      return &MakeAuthCall;
    case Method::kCompact:
    case Method::kMemberList:
    case Method::kAlarm:
    case Method::kStatus:
    case Method::kDefragment:
    case Method::kAuthStatus:
    case Method::kHealth:
      break;
  }
  return &MakeMaintenanceCall;
}

std::shared_ptr<Call> StartCall(Context& context, CallFactory make, const CallHead& head,
                                Grant grant, CallSink& sink) {
  const tenants::Tenant* tenant = context.member.view.tenants->Find(grant.tenant);
  absl::StatusOr<Budget::Lease> lease =
      tenant == nullptr ? context.shared.login_budget.Acquire({head.address})
                        : context.shared.call_budget.Acquire({OwnerOf(*tenant)});
  if (tenant != nullptr) {
    TenantCounters& counters = context.counters[grant.tenant];
    ++(lease.ok() ? counters.calls : counters.refusals);
    if (const auto attachment = head.attachment.lock()) {
      *attachment = counters.connection_mark;
    }
  }
  if (!lease.ok()) {
    sink.Finish(ToStatus(Error::kTooManyRequests));
    return nullptr;
  }
  return make({context, head, std::move(grant), *std::move(lease), sink});
}

// Calls `visit` with each unfinished call of the tenants that `is_wanted` accepts. It may end any
// call.
template <typename Visitor, typename Filter>
void VisitCalls(Context& context, const Visitor& visit, const Filter& is_wanted) {
  for (auto at = context.calls.begin(); at != context.calls.end();) {
    CallKey key = at->first;
    if (is_wanted(key.first)) {
      const std::shared_ptr<FrontCall> call = at->second->shared_from_this();
      visit(*call);
    } else {
      key.second = UINT64_MAX;
    }
    at = context.calls.upper_bound(key);
  }
}

template <typename Visitor>
void VisitCalls(Context& context, const Visitor& visit) {
  VisitCalls(context, visit, [](TenantId) { return true; });
}

bool HaveSameSettings(const tenants::Tenant* a, const tenants::Tenant* b) {
  return a == nullptr || b == nullptr ? a == b : a->settings_hash == b->settings_hash;
}

}  // namespace

Front::Front(SharedContext& shared, Backend& backend, Host& host, Random random)
    : context_(std::make_unique<Context>(shared, backend, host, random)) {
  context_->open = [this](const CallHead& head, Grant grant, CallSink& sink) {
    return StartCall(*context_, FactoryOf(head.method), head, std::move(grant), sink);
  };
}

Front::~Front() {
  BeginShutdown();
  VisitCalls(*context_, [](FrontCall& call) { call.OnCancel(); });
}

void Front::Start() {
  context_->traffic.Advance(context_->host.ReadClock().now);
  context_->host.RunAfter(kTickInterval, [this] { Tick(); });
}

void Front::BeginShutdown() { context_->member.is_stopping = true; }

std::shared_ptr<Call> Front::Open(CallHead head, CallSink& sink) {
  const Now now = context_->host.ReadClock();
  absl::Status status = context_->member.CheckAvailable(now.now, head.requires_leader);
  if (head.requires_leader && !context_->member.leader.leader_id.has_value()) {
    status = ToStatus(Error::kNoLeader);  // open calls outlast an election, but new ones fail fast
  }
  if (!status.ok()) {
    sink.Finish(KeepWatchResumable(status, head.method, head.requires_leader));
    return nullptr;
  }
  if (head.method == Method::kHealth || head.method == Method::kAuthenticate) {
    return context_->open(head, Grant::WithoutTenant(head), sink);
  }
  const bool is_public = head.token.empty() && NeedsNoLogin(head.method);
  absl::StatusOr<Grant> grant = context_->access.Admit(head, /*is_current=*/is_public);
  if (grant.ok()) {
    return context_->open(head, *std::move(grant), sink);
  }
  return StartCall(*context_, is_public ? &MakeMaintenanceCall : &MakeDeferredCall, head,
                   Grant::WithoutTenant(head), sink);
}

const Member& Front::member() const { return context_->member; }

void Front::OnFacts(std::vector<Fact> facts) {
  Member& member = context_->member;
  const CommittedView before = member.view;
  const bool was_superseded = member.freshness.is_superseded;
  for (Fact& fact : facts) {
    std::visit(Overloaded{[&](CommittedView& view) { member.view = std::move(view); },
                          [&](publish::LeaderView& leader) { member.leader = std::move(leader); },
                          [&](Voters& voters) { member.voters = std::move(voters.ids); },
                          [&](SpareMemory& spare) { member.spare_memory = spare.bytes; },
                          [&](publish::Freshness& freshness) {
                            member.freshness = freshness;
                            member.has_caught_up = member.has_caught_up || freshness.is_confirmed;
                          },
                          [](auto&) {}},
               fact);
  }
  const bool concerns_all =
      member.view.acls != before.acls || member.freshness.is_superseded != was_superseded;
  if (concerns_all || member.view.tenants->settings_hash != before.tenants->settings_hash) {
    const TimePoint now = context_->host.ReadClock().now;
    VisitCalls(
        *context_, [now](FrontCall& call) { call.Review(now); },
        [&](TenantId id) {
          return concerns_all ||
                 !HaveSameSettings(before.tenants->Find(id), member.view.tenants->Find(id));
        });
  }
  if (member.view.tenants != before.tenants) {
    context_->watches.OnImage(*before.tenants, *member.view.tenants);
    context_->writes.OnImage(*member.view.tenants);
  }
  context_->reads.OnApplied(member.view.provenance.end_offset);
  context_->leases.OnApplied(member.view.provenance.end_offset);
  for (Fact& fact : facts) {
    if (auto* write = std::get_if<WriteFinished>(&fact)) {
      context_->writes.OnFinished(std::move(*write), *member.view.tenants);
    } else if (const auto* barrier = std::get_if<BarrierFinished>(&fact)) {
      OnBarrier(*barrier);
    } else if (const auto* leader = std::get_if<LeaderAccounts>(&fact)) {
      for (const auto& [id, account] : leader->accounts) {
        context_->traffic.AccountOf(id) += account;
        context_->counters[id].traffic += account.total;
      }
    }
  }
  context_->RequestTurnEnd();
}

void Front::OnBarrier(const BarrierFinished& finished) {
  Context& context = *context_;
  BarrierRounds& rounds = finished.id.kind == BarrierKind::kRead ? context.reads : context.leases;
  rounds.OnFinished(finished, context.member.view.provenance.end_offset);
}

void Front::Tick() {
  Start();
  const TimePoint now = context_->host.ReadClock().now;
  if (const bool is_stale = context_->member.freshness.is_stale(now);
      !std::exchange(was_stale_, is_stale) && is_stale) {
    VisitCalls(*context_, [now](FrontCall& call) { call.Review(now); });
  }
  if (was_stale_) {
    context_->writes.FailHeld();
  }
  VisitCalls(*context_, [now](FrontCall& call) {
    call.ReportTraffic();
    call.OnTick(now);
  });
  context_->reads.OnApplied(context_->member.view.provenance.end_offset);
  context_->leases.OnApplied(context_->member.view.provenance.end_offset);
  TrackRevisions(now);
}

void Front::TrackRevisions(TimePoint now) {
  constexpr Duration kSampleInterval = std::chrono::seconds(10);
  constexpr size_t kMaxSamples = 360;
  const TenantsImage& image = *context_->member.view.tenants;
  std::erase_if(context_->counters, [&](const auto& entry) {
    const bool is_deleted = image.Find(entry.first) == nullptr;
    if (is_deleted) {
      context_->shared.lease_ids.Forget(entry.first);
    }
    return is_deleted;
  });
  for (const auto& [id, tenant] : image.by_id) {
    auto& times = context_->counters[id].revision_times;
    const tenants::Keyspace& keyspace = tenant->keyspace;
    if (times.empty() || (keyspace.revision() > times.back().second &&
                          now >= times.back().first + kSampleInterval)) {
      times.emplace_back(now, keyspace.revision());
    }
    while (times.size() > 1 && times.front().second < keyspace.trimmed()) {
      times.pop_front();
    }
    if (times.size() > kMaxSamples) {
      times.erase(times.begin() + 1);  // the age is then too low, but above an hour
    }
  }
}

std::vector<TenantActivity> Front::DescribeTenants() const {
  const TimePoint now = context_->host.ReadClock().now;
  std::vector<TenantActivity> all;
  for (const auto& [name, id] : context_->member.view.tenants->by_name) {
    const TenantCounters& counters = context_->counters[id];
    const auto& times = counters.revision_times;
    all.push_back(
        {name, counters.calls, counters.refusals, counters.watches, counters.cancelled_watches,
         times.empty() ? Duration() : now - times.front().first, counters.traffic.received_bytes,
         counters.traffic.sent_bytes, counters.traffic.work.units(), counters.connections()});
  }
  return all;
}

v1::DescribeTrafficResponse Front::DescribeTraffic(
    const v1::DescribeTrafficRequest& request) const {
  const TimePoint now = context_->host.ReadClock().now;
  const auto max_details = static_cast<size_t>(std::max(request.max_details(), 0));
  v1::DescribeTrafficResponse response;
  for (const auto& [name, id] : context_->member.view.tenants->by_name) {
    if (!request.tenant().empty() && request.tenant() != name) {
      continue;
    }
    v1::TenantTraffic traffic;
    traffic.set_tenant(name);
    traffic.set_watches(context_->counters[id].watches);
    traffic.set_connections(context_->counters[id].connections());
    context_->traffic.Describe(now, id, max_details, traffic);
    if (traffic.total().work() > 0 || traffic.watches() > 0 || traffic.connections() > 0) {
      *response.add_tenants() = std::move(traffic);
    }
  }
  return response;
}

}  // namespace kvorum::etcd
