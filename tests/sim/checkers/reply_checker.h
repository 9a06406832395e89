#pragma once

#include "absl/status/statusor.h"
#include "kvorum/v1/session.pb.h"
#include "server/controller/commands.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// Returns true if a client takes `status` as the result of its call, and stops retrying.
bool IsDefinite(const absl::Status& status);

// Checks invariant 56 TrueReply for one call: a definite reply, also an error or an empty result,
// follows from a state that was the committed one between the call and its return. Plain value.
class ReplyChecker {
 public:
  // Create it when the call's first attempt is sent.
  explicit ReplyChecker(World& world) : world_(&world), called_at_(world.ghost.end()) {}

  // Call these when the reply leaves `process`.
  void Check(const SimProcess& process, const controller::Command& command,
             const absl::StatusOr<controller::CommandReply>& reply) const;
  void Check(const SimProcess& process, const v1::AcquireLockRequest& request,
             const absl::StatusOr<v1::AcquireLockResponse>& reply) const;

 private:
  // Returns true if `explains` does so for a state since the call. It gets that state as a context
  // for commands, and the batch that was committed next, or null.
  template <typename Explains>
  bool IsExplained(const Explains& explains) const;

  World* world_;
  BatchEnd called_at_;
};

}  // namespace kvorum::sim
