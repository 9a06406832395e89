#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <utility>

#include "server/base/budget.h"
#include "server/base/random.h"
#include "server/etcd/front/access.h"
#include "server/etcd/front/background_jobs.h"
#include "server/etcd/front/barrier_rounds.h"
#include "server/etcd/front/member.h"
#include "server/etcd/front/password_verifier.h"
#include "server/etcd/front/pending_writes.h"
#include "server/etcd/front/ports.h"
#include "server/etcd/front/scheduler.h"
#include "server/etcd/front/traffic_meter.h"
#include "server/etcd/front/watch_index.h"

namespace kvorum::etcd {

class FrontCall;

// This member's counters for one tenant.
struct TenantCounters {
  Traffic traffic;
  int64_t calls = 0;     // unlike those in `traffic`, they count from their start
  int64_t refusals = 0;  // for a limit
  int64_t watches = 0;
  int64_t cancelled_watches = 0;      // because they had fallen behind the history
  tenants::LeaseId last_lease_id{0};  // that this member has chosen
  // When some of its revisions were first seen, oldest first.
  std::deque<std::pair<TimePoint, tenants::Revision>> revision_times;
  // Each connection holds this pointer of the tenant that it has called last.
  std::shared_ptr<const void> connection_mark = std::make_shared<char>();

  int64_t connections() const { return connection_mark.use_count() - 1; }
};

// One tenant's calls that need more than a slice. See ScanCall.
struct ScanQueue {
  int running = 0;
  std::map<uint64_t, FrontCall*> queued;  // in the order of their arrival
};

// A running download of a snapshot.
struct Download {
  FrontCall* call = nullptr;
  int64_t held_memory = 0;  // see HeldValues
};

// The state that all calls share. Owned by Front; etcd loop only.
struct Context {
  Context(FrontConfig config, Backend& backend, Host& loop, Random generator);

  // Makes sure that the turn ends soon, which sends the queued requests and runs scheduled calls.
  void RequestTurnEnd();

  Host& host;
  Random random;
  Member member;
  Access access{member};
  BackgroundJobs decoding;  // of large transactions, which must not wait for a password
  BackgroundJobs hashing;
  const std::shared_ptr<PasswordVerifier> verifier = std::make_shared<PasswordVerifier>();
  // The tenant is the owner in these, and the address is for callers without one.
  Budget call_budget;
  Budget response_budget;
  Budget watch_budget;
  Budget login_budget;
  Budget snapshot_budget;
  std::map<TenantId, TenantCounters> counters;
  TrafficMeter traffic;
  std::map<uint64_t, FrontCall*> calls;  // the unfinished ones, by serial number
  std::map<TenantId, ScanQueue> scans;   // without idle ones
  std::list<Download> downloads;         // oldest first
  uint64_t last_serial = 0;
  Scheduler scheduler;
  WatchIndex watches{scheduler};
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
