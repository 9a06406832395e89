#pragma once

#include <functional>
#include <map>
#include <utility>

#include "server/controller/broker_sessions.h"
#include "server/controller/plan.h"
#include "server/controller/port_probe.h"

namespace kvorum::controller {

// Detects that the process of a gRPC broker has died (metadata rule B16). The end of its
// HoldSession call is not enough, because a restarting proxy causes that too. Owned by
// BrokerSupervisor; loop thread only. Deterministic.
class CrashDetector {
 public:
  using OnCrash = std::function<void(TimePoint, BrokerId, BrokerEpoch)>;

  // In this time a dying process closes its port, and a stopping proxy its other connections.
  static constexpr Duration kSettleTime = std::chrono::milliseconds(25);

  // Detects nothing if `probe` is null.
  CrashDetector(const Plan& plan, const BrokerSessions& sessions, Duration session_timeout,
                PortProbe probe, OnCrash on_crash)
      : plan_(plan),
        sessions_(sessions),
        session_timeout_(session_timeout),
        probe_(std::move(probe)),
        on_crash_(std::move(on_crash)) {}

  // Starts to watch a registered broker that has asked for early fencing.
  void Watch(BrokerId broker);
  bool IsWatched(BrokerId broker) const { return watches_.contains(broker); }
  void Forget(BrokerId broker) {
    watches_.erase(broker);
    checks_.erase(broker);
  }
  void Clear() {
    watches_.clear();
    checks_.clear();
  }

  // Probes the broker's port until it has been found open, because a refusal proves nothing about a
  // port that this controller could never reach.
  void OnHeartbeat(BrokerId broker);
  void OnDisconnected(TimePoint now, BrokerId broker);

  void HandleTimer(TimePoint now);
  TimePoint NextDeadline() const;

 private:
  struct Watched {
    uint64_t id = 0;  // tells the results of earlier watches apart
    bool was_open = false;
    bool is_probing = false;
  };

  void Probe(BrokerId broker);
  bool IsSafeToFence(TimePoint now, BrokerId broker) const;

  const Plan& plan_;
  const BrokerSessions& sessions_;
  const Duration session_timeout_;
  const PortProbe probe_;
  const OnCrash on_crash_;
  std::map<BrokerId, Watched> watches_;
  std::map<BrokerId, TimePoint> checks_;  // when to probe the brokers that have disconnected
  uint64_t last_id_ = 0;
  TimePoint next_fencing_{};
};

}  // namespace kvorum::controller
