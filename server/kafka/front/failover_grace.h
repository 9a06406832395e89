#pragma once

#include <map>
#include <vector>

#include "kvorum/v1/common.pb.h"
#include "server/kafka/front/cluster_state.h"
#include "server/kafka/front/ports.h"

namespace kvorum::kafka {

// Keeps live brokers from being fenced while they look for a new active controller. A broker that
// retries a hung controller can need longer than its session. So until its first heartbeat, a Fetch
// or an open port counts as a sign of life. Owned by Front.
class FailoverGrace {
 public:
  static constexpr Duration kProbeInterval = std::chrono::seconds(1);
  // After a normal failover every broker has sent a heartbeat by then, and none is probed.
  static constexpr Duration kFirstProbe = std::chrono::seconds(3);

  FailoverGrace(const ClusterState& state, Backend& backend, Host& host)
      : state_(state), backend_(backend), host_(host) {}

  // Call it when the state has changed, and at NextDeadline().
  void Poll();
  TimePoint NextDeadline() const { return next_probe_; }

  // Extends the session of a broker that has not sent a heartbeat to this leader yet.
  void NoteAlive(BrokerId broker);
  // The broker has sent a heartbeat, or a new process has tried to register with its id.
  void End(BrokerId broker) { missing_.erase(broker); }

 private:
  void Begin();

  const ClusterState& state_;
  Backend& backend_;
  Host& host_;
  Epoch epoch_{-1};
  TimePoint end_{};
  TimePoint next_probe_ = kNever;
  std::map<BrokerId, std::vector<v1::Endpoint>> missing_;
};

}  // namespace kvorum::kafka
