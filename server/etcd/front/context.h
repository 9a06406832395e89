#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "server/base/random.h"
#include "server/etcd/front/access.h"
#include "server/etcd/front/barrier_rounds.h"
#include "server/etcd/front/member.h"
#include "server/etcd/front/pending_writes.h"
#include "server/etcd/front/ports.h"
#include "server/etcd/front/scheduler.h"
#include "server/etcd/front/shared_context.h"
#include "server/etcd/front/traffic_meter.h"
#include "server/etcd/front/watch_index.h"

namespace kvorum::etcd {

class FrontCall;

// The tenant with which a call has started, and its serial number.
using CallKey = std::pair<TenantId, uint64_t>;

// One loop's counters for one tenant.
struct TenantCounters {
  Traffic traffic;
  int64_t calls = 0;     // unlike those in `traffic`, they count from their start
  int64_t refusals = 0;  // for a limit
  int64_t watches = 0;
  int64_t cancelled_watches = 0;  // because they had fallen behind the history
  // When some of its revisions were first seen, oldest first.
  std::deque<std::pair<TimePoint, tenants::Revision>> revision_times;
  // Each connection holds this pointer of the tenant that it has called last.
  std::shared_ptr<const void> connection_mark = std::make_shared<char>();

  int64_t connections() const { return connection_mark.use_count() - 1; }
};

// The state that all calls of one loop share. Owned by Front; that loop only.
struct Context {
  Context(SharedContext& of_member, Backend& backend, Host& loop, Random generator);

  // Makes sure that the turn ends soon, which sends the queued requests and runs scheduled calls.
  void RequestTurnEnd();
  // Does nothing for kNoTenant.
  void Charge(TenantId tenant, const tenants::Account::Source& source, const Traffic& used);

  SharedContext& shared;
  Host& host;
  Random random;
  Member member;
  Access access{member};
  std::map<TenantId, TenantCounters> counters;
  TrafficMeter traffic;
  std::map<CallKey, FrontCall*> calls;  // the unfinished ones
  uint64_t last_serial = 0;
  Scheduler scheduler;
  WatchIndex watches{scheduler, [this](TenantId id, Work work) { Charge(id, {}, {.work = work}); }};
  PendingWrites writes;
  BarrierRounds reads;
  BarrierRounds leases;
  // Starts a call that is already admitted. Returns null if it has finished `sink` with a refusal.
  std::function<std::shared_ptr<Call>(const CallHead&, Grant, CallSink&)> open;

 private:
  void EndTurn();

  bool is_turn_end_posted_ = false;
};

}  // namespace kvorum::etcd
