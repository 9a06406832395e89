#pragma once

#include <optional>
#include <set>

#include "server/controller/port_prober.h"
#include "server/kafka/front/cluster_state.h"

namespace kvorum::kafka {

// Tells the active controller about brokers that are running although it gets no heartbeats from
// them. After a failover this extends their first session, and after a restore it keeps the cluster
// from being resumed. Owned by Front.
class MissingBrokers {
 public:
  static constexpr Duration kProbeInterval = std::chrono::seconds(1);
  // After a normal failover every broker has sent a heartbeat by then, and none is probed.
  static constexpr Duration kFirstProbe = std::chrono::seconds(3);
  // A controller that started less than this long ago may have a new address, and DNS and Java
  // each cache the old one for 30 seconds.
  static constexpr Duration kAddressCacheTime = std::chrono::minutes(1);

  MissingBrokers(const ClusterState& state, Backend& backend, Host& host,
                 controller::PortProber& prober)
      : state_(state), backend_(backend), host_(host), prober_(prober) {}

  // Call it when the state has changed, and at NextDeadline().
  void Poll();
  TimePoint NextDeadline() const { return next_probe_; }

  // The broker has sent a request, or its port is open. It need not be registered.
  void NoteRunning(BrokerId broker);
  // The broker has sent a heartbeat, or a new process has tried to register with its id.
  void End(BrokerId broker) { missing_.erase(broker); }

 private:
  bool is_held() const { return state_.image.kafka.IsHeld(state_.config.generation); }
  void BeginLeadership();
  // Sets `may_be_delayed_` if a voter neither follows this leader nor refuses connections.
  void LookForHungController();

  const ClusterState& state_;
  Backend& backend_;
  Host& host_;
  controller::PortProber& prober_;
  std::optional<TimePoint> started_;  // the time of the first Poll
  Epoch epoch_{-1};
  bool has_seen_leader_ = false;  // before the current leadership
  // Healthy brokers may be waiting for a controller that hung or vanished. Otherwise an open port
  // is ignored, because a frozen broker has one too.
  bool may_be_delayed_ = false;
  TimePoint grace_end_{};
  TimePoint next_probe_ = kNever;
  std::set<BrokerId> missing_;
};

}  // namespace kvorum::kafka
