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

namespace kvorum::trouble {

// Where one controller is said to listen, and where it does.
struct NodePorts {
  rpc::Listeners advertised;
  rpc::Listeners hidden;
};

// Stands in front of the controllers of `kvorumd dev --trouble` and carries out the plan of a seed.
// Owned by DevCluster; called by the main thread, and has one of its own.
class FaultInjector {
 public:
  using Print = std::function<void(const std::string& line)>;

  // Listens on the advertised ports of nodes 1, 2 and so on, and makes no trouble yet. Unavailable
  // if a port is taken.
  static absl::StatusOr<std::unique_ptr<FaultInjector>> Listen(const Settings& settings,
                                                               std::vector<NodePorts> nodes);
  ~FaultInjector() { Stop(); }
  FaultInjector(const FaultInjector&) = delete;
  FaultInjector& operator=(const FaultInjector&) = delete;

  // `print` gets a line for each step.
  void Begin(Print print);
  // Ends the step that is under way. Calls are still passed on.
  void Stop();

 private:
  struct Front {
    std::unique_ptr<Proxy> clients;
    std::unique_ptr<Proxy> controllers;
  };

  FaultInjector(const Settings& settings, std::vector<NodePorts> nodes);

  absl::Status OpenFronts();
  void Run();
  // Until the plan is to be rewound, or Stop.
  void RunPlan();
  // Gives the brokers time to react to what came before. False: interrupted.
  bool BeginStep(const Step& step);
  absl::Status CarryOut(const Step& step);
  absl::Status TakeLeaderDown(const Step& step);
  absl::Status HoldNodeBack(const Step& step);
  absl::Status DisturbStreams(Kind kind);
  absl::Status UnregisterBrokers();
  absl::Status Lead(int32_t node);
  void CutOff(int32_t node);
  void OrderStreams(Kind kind);

  // Time passes for the checks only in these two, and not while the cluster is waited for.
  void Pause(Duration time);
  void Tick() REQUIRES_LOCK(state_.mutex);
  bool is_interrupted() const REQUIRES_LOCK(state_.mutex) {
    return is_stopping_ || state_.must_rewind;
  }

  FaultState state_;
  const std::vector<NodePorts> nodes_;
  std::vector<Front> fronts_;  // as `nodes_`; a node that is down has null ones
  Operator operator_;
  Print print_;
  CondVar stopped_;
  bool is_stopping_ GUARDED_BY(state_.mutex) = false;
  std::thread thread_;
};

}  // namespace kvorum::trouble
