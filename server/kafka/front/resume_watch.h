#pragma once

#include "server/kafka/front/cluster_state.h"
#include "server/kafka/front/ports.h"

namespace kvorum::kafka {

// Looks for running brokers while the listener is closed after a restore or a recovery, so that the
// active controller can refuse to resume. A request or an open port counts. Owned by Front.
class ResumeWatch {
 public:
  static constexpr Duration kProbeInterval = std::chrono::seconds(1);

  ResumeWatch(const ClusterState& state, Backend& backend, Host& host)
      : state_(state), backend_(backend), host_(host) {}

  // Call it when the state has changed, and at NextDeadline().
  void Poll();
  TimePoint NextDeadline() const { return next_probe_; }

  // The broker has sent a request. It need not be in the restored metadata.
  void NoteRunning(BrokerId broker);

 private:
  bool is_watching() const {
    return state_.is_active() && state_.image.kafka.IsHeld(state_.config.generation);
  }

  const ClusterState& state_;
  Backend& backend_;
  Host& host_;
  TimePoint next_probe_ = kNever;
};

}  // namespace kvorum::kafka
