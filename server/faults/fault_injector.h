#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/statusor.h"
#include "server/faults/fault_state.h"
#include "server/faults/operator.h"
#include "server/faults/proxy.h"
#include "server/rpc/transport/listening_server.h"

namespace kvorum::faults {

// The advertised and the actual listeners of one controller.
struct NodePorts {
  rpc::Listeners advertised;
  rpc::Listeners hidden;
};

// Proxies the controllers of `kvorumd dev --trouble` and executes the fault plan of a seed. Owned
// by DevCluster. It is called from the main thread and runs a thread of its own.
class FaultInjector {
 public:
  using Print = std::function<void(const std::string& line)>;

  // Listens on the advertised ports of nodes 1, 2 and so on, without injecting faults yet. Returns
  // Unavailable if a port is in use.
  static absl::StatusOr<std::unique_ptr<FaultInjector>> Listen(const Settings& settings,
                                                               std::vector<NodePorts> nodes);
  ~FaultInjector() { Stop(); }
  FaultInjector(const FaultInjector&) = delete;
  FaultInjector& operator=(const FaultInjector&) = delete;

  // Starts to execute the plan. `print` receives a line for each step.
  void Begin(Print print);
  // Ends the current step. Calls are still forwarded afterwards.
  void Stop();

 private:
  struct Front {
    std::unique_ptr<Proxy> clients;
    std::unique_ptr<Proxy> controllers;
  };

  FaultInjector(const Settings& settings, std::vector<NodePorts> nodes);

  absl::Status OpenFronts();
  void Run();
  // Runs the plan until it must be rewound or Stop is called.
  void RunPlan();
  // Gives the brokers time to react to the previous step. Returns false if interrupted.
  bool BeginStep(const Step& step);
  absl::Status CarryOut(const Step& step);
  absl::Status TakeLeaderDown(const Step& step);
  absl::Status HoldNodeBack(const Step& step);
  absl::Status DisturbStreams(Kind kind);
  absl::Status UnregisterBrokers();
  void CutOffBrokers();
  // Gives the leaders a session timeout to complete their ISRs.
  void CheckIsrs();
  absl::Status Lead(int32_t node);
  void CutOff(int32_t node);
  void OrderStreams(Kind kind);

  // Only these two advance the time of the checks, so waiting for the cluster does not count.
  void Pause(Duration time);
  void Tick() REQUIRES_LOCK(state_.mutex);
  bool is_interrupted() const REQUIRES_LOCK(state_.mutex) {
    return is_stopping_ || state_.must_rewind;
  }

  FaultState state_;
  const std::vector<NodePorts> nodes_;
  std::vector<Front> fronts_;  // parallel to `nodes_`; null proxies while a node is down
  Operator operator_;
  Print print_;
  CondVar stopped_;
  bool is_stopping_ GUARDED_BY(state_.mutex) = false;
  std::thread thread_;
};

}  // namespace kvorum::faults
