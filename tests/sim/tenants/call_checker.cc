#include "tests/sim/tenants/call_checker.h"

#include <algorithm>
#include <span>
#include <string>
#include <variant>

#include "server/base/check.h"
#include "server/etcd/api/errors.h"

namespace kvorum::sim {
namespace {

bool IsSerializableRead(const EtcdRequest& request) {
  const auto* txn = std::get_if<etcdserverpb::TxnRequest>(&request);
  const auto is_stale = [](const etcdserverpb::RequestOp& operation) {
    return operation.request_range().serializable();
  };
  return txn != nullptr && std::ranges::all_of(txn->success(), is_stale) &&
         std::ranges::all_of(txn->failure(), is_stale);
}

std::span<const PlainTenant> StatesSince(const CallStart& start) {
  return std::span(start.tenant->states).subspan(start.state);
}

std::string TextOfEtcdRequest(const EtcdRequest& request) {
  return std::visit([](const auto& one) { return one.ShortDebugString(); }, request);
}

std::string TextOfEtcdReply(const ExpectedReply& reply) {
  return reply.status.ok()
             ? fmt::format("revision {} {}", reply.revision, reply.body.ShortDebugString())
             : Text(reply.status);
}

}  // namespace

CallStart CallChecker::Begin(uint64_t tenant) {
  model_.Sweep();
  const TenantTimeline& timeline = model_.tenants().at(tenant);
  return {&timeline, timeline.states.size() - 1, world_.queue.now(), world_.ghost.end().epoch};
}

bool CallChecker::IsRefusal(const CallStart& start, const absl::Status& status) {
  const bool is_denial = status == ToStatus(etcd::Error::kPermissionDenied) ||
                         status == ToStatus(etcd::Error::kPermissionsChanged) ||
                         status.message().find("tenant create") != absl::string_view::npos;
  KVORUM_CHECK(!is_denial || start.tenant->newest().settings->state() == v1::TENANT_STATE_DELETING,
               "invariant 57 TenantReply: {} exists, and its caller gets {}", start.tenant->name(),
               Text(status));
  return is_denial || status == ToStatus(etcd::Error::kNoLeader) ||
         status == ToStatus(etcd::Error::kLeaderChanged);
}

bool CallChecker::Explains(const CallStart& start, size_t index, const EtcdRequest& request,
                           const ExpectedReply& actual) {
  const std::vector<PlainTenant>& states = start.tenant->states;
  const int64_t step = actual.revision - states[index].revision;
  if (!states[index].serves || (actual.status.ok() && step != 0 && step != 1)) {
    return false;
  }
  const ExpectedReply expected = ExpectReply(*start.tenant, states[index], request);
  if (expected.grows && actual.status == ToStatus(etcd::Error::kNoSpace)) {
    return MayLackRoom(world_);
  }
  if (expected.status != actual.status || expected.revision != actual.revision ||
      expected.body.SerializeAsString() != actual.body.SerializeAsString()) {
    return false;
  }
  if (expected.effect.empty()) {
    world_.log.Hit(!actual.status.ok()         ? Mark::kTenantErrorExplained
                   : expected.body.succeeded() ? Mark::kTenantReadExplained
                                               : Mark::kTenantComparisonFailed);
    return true;
  }
  if (index + 1 == states.size() || states[index + 1].requested_effect != expected.effect ||
      !claimed_.emplace(start.tenant->id, index + 1).second) {
    return false;
  }
  if (const auto* grant = std::get_if<etcdserverpb::LeaseGrantRequest>(&request)) {
    // The reply does not tell equal grants apart. Only the last one is sure to follow the call.
    const auto last = std::find_if(states.rbegin(), states.rend(), [&](const PlainTenant& state) {
      return state.requested_effect == expected.effect;
    });
    model_.Promise(last->leases.at(grant->id()), start.time);
  }
  world_.log.Hit(world_.ghost.end().epoch > start.epoch ? Mark::kTenantWriteSurvivedFailover
                                                        : Mark::kTenantWriteExplained);
  return true;
}

void CallChecker::CheckReply(const CallStart& start, const EtcdRequest& request,
                             const ExpectedReply& actual) {
  const std::vector<PlainTenant>& states = start.tenant->states;
  // A write claims the earliest record that fits, which leaves the later ones to later calls.
  for (size_t i = start.state; i < states.size(); ++i) {
    if (Explains(start, i, request, actual)) {
      return;
    }
  }
  for (size_t i = IsSerializableRead(request) ? start.state : 0; i > 0; --i) {
    if (Explains(start, i - 1, request, actual)) {
      return world_.log.Hit(Mark::kTenantStaleRead);
    }
  }
  const PlainTenant& first = states[start.state];
  KVORUM_CHECK(false,
               "invariant 57 TenantReply: no state of {} from offset {} to {} explains the reply "
               "{} to {}; the first gives {}",
               start.tenant->name(), first.end, states.back().end, TextOfEtcdReply(actual),
               TextOfEtcdRequest(request),
               first.serves ? TextOfEtcdReply(ExpectReply(*start.tenant, first, request)) : "none");
}

void CallChecker::OnUnknownOutcome(const CallStart& start, EtcdRequest request) {
  unknown_.emplace_back(start, std::move(request));
}

void CallChecker::CheckRenewal(const CallStart& start,
                               const etcdserverpb::LeaseKeepAliveResponse& response) {
  std::map<size_t, PlainLease> candidates;
  bool was_missing = false;
  for (const PlainTenant& state : StatesSince(start)) {
    const auto lease = state.leases.find(response.id());
    const bool is_live = lease != state.leases.end() && lease->first != state.ending_lease;
    was_missing = was_missing || (state.serves && !is_live);
    if (state.serves && is_live && lease->second.ttl_seconds == response.ttl()) {
      candidates.emplace(lease->second.serial, lease->second);
    }
  }
  KVORUM_CHECK(response.ttl() == 0 ? was_missing : !candidates.empty(),
               "invariant 57 TenantReply: no state of {} since offset {} explains the renewal {}",
               start.tenant->name(), StatesSince(start).front().end, response.ShortDebugString());
  // If the id was granted again meanwhile, the reply does not tell which lease it has renewed.
  if (candidates.size() == 1) {
    model_.Promise(candidates.begin()->second, start.time);
    world_.log.Hit(Mark::kTenantLeaseRenewed);
  }
}

// The leader supplies the times and the member the keys, so they can be of two states.
void CallChecker::CheckTimeToLive(const CallStart& start,
                                  const etcdserverpb::LeaseTimeToLiveResponse& response) const {
  const std::vector<std::string> listed(response.keys().begin(), response.keys().end());
  bool has_time = false;
  bool has_keys = response.ttl() == -1;
  for (const PlainTenant& state : StatesSince(start)) {
    const auto lease = state.leases.find(response.id());
    if (lease == state.leases.end()) {
      has_time = has_time || (state.serves && response.ttl() == -1);
      continue;
    }
    has_time = has_time || (lease->first == state.ending_lease && response.ttl() == -1);
    has_time = has_time || (response.grantedttl() == lease->second.ttl_seconds &&
                            response.ttl() >= 0 && response.ttl() <= response.grantedttl());
    std::vector<std::string> attached;
    for (const auto& [key, version] : *state.keys) {
      if (version.lease() == response.id()) {
        attached.push_back(key);
      }
    }
    has_keys = has_keys || (state.revision == response.header().revision() && attached == listed);
  }
  KVORUM_CHECK(has_time && has_keys,
               "invariant 57 TenantReply: no state of {} since offset {} explains the lease {}",
               start.tenant->name(), StatesSince(start).front().end, response.ShortDebugString());
  world_.log.Hit(Mark::kTenantLeaseDescribed);
}

// NOLINTNEXTLINE(misc-no-recursion): each level visits another request.
bool CallChecker::Assign(const RecordId& record, std::map<size_t, RecordId>& taken,
                         std::set<size_t>& visited) const {
  const TenantTimeline& tenant = model_.tenants().at(record.first);
  for (size_t i = 0; i < unknown_.size(); ++i) {
    const auto& [start, request] = unknown_[i];
    if (start.tenant == &tenant && start.state < record.second && !visited.contains(i) &&
        ExpectReply(tenant, tenant.states[record.second - 1], request).effect ==
            tenant.states[record.second].requested_effect) {
      visited.insert(i);
      if (!taken.contains(i) || Assign(RecordId(taken.at(i)), taken, visited)) {
        taken[i] = record;
        return true;
      }
    }
  }
  return false;
}

void CallChecker::CheckEnd() const {
  std::map<size_t, RecordId> taken;
  for (const auto& [id, tenant] : model_.tenants()) {
    for (size_t i = 0; i < tenant.states.size(); ++i) {
      const PlainTenant& state = tenant.states[i];
      if (state.requested_effect.empty() || claimed_.contains({id, i})) {
        continue;
      }
      std::set<size_t> visited;
      KVORUM_CHECK(Assign({id, i}, taken, visited),
                   "invariant 58 TenantRevisions: a write to {} is executed twice, or against its "
                   "reply, before offset {}: {}",
                   tenant.name(), state.end, state.requested_effect);
      world_.log.Hit(Mark::kTenantUnknownWriteCommitted);
    }
  }
}

}  // namespace kvorum::sim
