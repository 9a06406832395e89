#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "kvorum/v1/common.pb.h"
#include "server/kafka/front/cluster_state.h"
#include "server/kafka/front/ports.h"

namespace kvorum::kafka {

// Fences a broker whose process has died, without waiting for its session to expire. A broker is
// considered dead if all its connections have closed, and every port on which this leader has
// reached it now refuses connections. README.md has the rules. Owned by Front.
class EarlyFencing {
 public:
  // The delay between a closed connection and the probe. In this time a dying process closes its
  // other sockets, and a stopping proxy closes those of the other brokers.
  static constexpr Duration kSettleTime = std::chrono::milliseconds(25);
  // A survey finds the ports of a running broker that this controller can reach. A broker opens
  // them only after it is unfenced, so a survey that finds none is retried with a doubling delay.
  static constexpr Duration kFirstSurveyRetry = std::chrono::milliseconds(250);
  static constexpr Duration kSurveyInterval = std::chrono::minutes(1);
  // No survey starts while this many probes are in flight.
  static constexpr size_t kMaxProbes = 64;

  // Does nothing if `fencing_host` is null.
  EarlyFencing(const ClusterState& state, Backend& backend, Host& host, FencingHost* fencing_host)
      : state_(state), backend_(backend), host_(host), fencing_host_(fencing_host) {}

  // These take authorized requests of `broker`.
  void OnFetch(ConnectionId connection, BrokerId broker, const RequestContext& context);
  void OnHeartbeat(ConnectionId connection, BrokerId broker, BrokerEpoch epoch,
                   const RequestContext& context);
  // Fences a dead broker that was left to its session, because a new process wants its id.
  void OnRegistration(BrokerId broker, const Uuid& incarnation);
  void OnClosed(ConnectionId connection);

  // Call it when the state has changed, and at NextDeadline().
  void Poll();
  TimePoint NextDeadline() const { return next_check_; }

 private:
  using Endpoints = std::vector<v1::Endpoint>;

  // The state that this leader keeps for one incarnation of a broker.
  struct Watch {
    uint64_t id = 0;
    BrokerEpoch epoch;
    RequestContext context;  // of its last request
    std::set<ConnectionId> connections;
    Endpoints reachable;
    TimePoint next_survey{};
    Duration survey_retry = kFirstSurveyRetry;
    TimePoint check_at = kNever;
    bool is_probing = false;
    bool is_dead = false;  // until its next heartbeat
  };
  struct ProbeOutcome {
    Endpoints open;
    bool all_refused = true;
  };

  bool IsCurrent(BrokerId broker, const Watch& watch) const;
  // Returns null unless `broker` is active and has contacted this leader.
  Watch* Find(BrokerId broker);
  // Returns null if the watch `id` has ended.
  Watch* Find(BrokerId broker, uint64_t id);
  bool IsConnected(const Watch& watch) const;
  bool IsAnotherDisconnected(BrokerId broker) const;

  // Calls `done` when all probes have ended, unless the watch has ended too.
  void ProbeAll(BrokerId broker, Watch& watch, const Endpoints& endpoints,
                std::function<void(Watch&, ProbeOutcome)> done);
  void Survey(BrokerId broker, Watch& watch);
  void Check(BrokerId broker, Watch& watch);
  void OnDead(BrokerId broker, Watch& watch);
  void FenceIfSafe(BrokerId broker, const Watch& watch);
  void Fence(BrokerId broker, Watch& watch);

  const ClusterState& state_;
  Backend& backend_;
  Host& host_;
  FencingHost* const fencing_host_;
  Epoch leader_epoch_{-1};
  std::map<BrokerId, Watch> watches_;
  uint64_t last_watch_id_ = 0;
  size_t probes_ = 0;  // in flight
  TimePoint next_check_ = kNever;
  TimePoint next_fencing_{};  // the earliest time for another one
};

}  // namespace kvorum::kafka
