#pragma once

#include <memory>
#include <optional>
#include <string>

#include "server/base/random.h"
#include "server/base/uuid.h"
#include "server/controller/commands.h"
#include "tests/sim/checkers/model_checker.h"
#include "tests/sim/checkers/rights_checker.h"
#include "tests/sim/client_call.h"
#include "tests/sim/controller_finder.h"
#include "tests/sim/sim_stream.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// Simulates a user without initial permissions that keeps writing, reading and subscribing on
// random controllers, and an administrator that grants and revokes its access to all entries. Used
// in seeds with authorization enabled. Owned by the simulation.
class Guest : private SimStream::Reader {
 public:
  Guest(World& world, ModelChecker& model, Random random);
  ~Guest() override;

  void Start();
  // Stops making calls. Pending calls still complete.
  void Stop();

 private:
  // Calls `task` repeatedly, about every `interval`.
  void Repeat(Duration interval, void (Guest::*task)());
  NodeId RandomController();

  void LookForLeader(const CallResult<controller::CommandReply>& result);

  void ChangeRights();
  void Write();
  void Read();
  void Subscribe();

  void OnStreamMessage(const std::string& bytes) override;
  void OnStreamEnd(const absl::Status& status) override;
  void EndStream();

  World& world_;
  ModelChecker& model_;
  RightsChecker checker_;
  Random random_;
  ControllerFinder finder_;
  std::shared_ptr<SimStream> stream_;
  std::optional<v1::Position> applied_;  // the position of the stream
  uint64_t filter_id_ = 0;               // the filter that `applied_` belongs to
  bool is_greeted_ = false;              // the stream has sent its Hello
  bool is_stopped_ = false;
};

}  // namespace kvorum::sim
