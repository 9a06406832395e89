#include "server/node/serving_state.h"

#include <fmt/format.h>

#include <optional>

#include "client/common/text/utf8.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"

namespace kvorum {

void ServingState::OnApplied() {
  // A snapshot from before the restart is committed, but it does not show that the node is current.
  has_caught_up_ = has_caught_up_ || (facts_.core.hears_leader() &&
                                      facts_.applier.applied_end() >= facts_.core.high_watermark());
}

v1::ResponseHeader ServingState::MakeHeader() const {
  const raft::RaftCore& core = facts_.core;
  v1::ResponseHeader header;
  header.set_cluster_id(facts_.config.cluster_id);
  header.set_node_id(facts_.config.self.node_id.value());
  header.set_leader_id(core.heard_leader_id().value_or(NodeId(-1)).value());
  header.set_leader_epoch(core.epoch().value());
  const Offset committed = core.high_watermark().value_or(Offset(0));
  v1::Position& position = *header.mutable_committed();
  position.set_generation(facts_.config.generation);
  position.set_epoch(core.EpochBelow(committed).value_or(Epoch(0)).value());
  position.set_offset(committed.value());
  const OffsetAndEpoch applied = facts_.applier.image()->provenance().position();
  header.mutable_applied()->set_generation(facts_.config.generation);
  header.mutable_applied()->set_epoch(applied.epoch.value());
  header.mutable_applied()->set_offset(applied.offset.value());
  return header;
}

absl::Status ServingState::CheckCluster(const std::string& cluster_id) const {
  if (cluster_id.empty() || cluster_id == facts_.config.cluster_id) {
    return absl::OkStatus();
  }
  return MakeError(ErrorReason::INCONSISTENT_CLUSTER_ID,
                   fmt::format("cluster_id {} was sent to cluster {}", CutText(cluster_id, 64),
                               facts_.config.cluster_id));
}

absl::Status ServingState::ShuttingDown() {
  return MakeError(ErrorReason::SHUTTING_DOWN, "this controller is stopping; use another one");
}

absl::Status ServingState::CheckServes() const {
  if (is_directory_deleted_) {
    return MakeError(ErrorReason::SHUTTING_DOWN,
                     "the data directory of this controller was deleted; use another controller, "
                     "and run `kvorumctl status` before you restart this one");
  }
  return is_draining_ || has_failed() ? ShuttingDown() : absl::OkStatus();
}

absl::Status ServingState::CheckNotSuperseded() const {
  return facts_.freshness.is_superseded() ? publish::SupersededError() : absl::OkStatus();
}

bool ServingState::IsActiveController() const {
  const controller::ActiveController& controller = facts_.controller;
  // An event in this turn may have ended the leadership. The controller learns that when the turn
  // ends.
  KVORUM_MUTANT(R28b, return controller.is_active() && !MustRest());
  return controller.is_active() && !MustRest() && facts_.core.is_leader() &&
         facts_.core.epoch() == controller.epoch();
}

absl::Status ServingState::CheckLeads(const std::string& cluster_id) const {
  KVORUM_RETURN_IF_ERROR(CheckCluster(cluster_id));
  KVORUM_RETURN_IF_ERROR(CheckServes());
  return IsActiveController() ? absl::OkStatus() : NotLeader();
}

bool ServingState::MustRest() const {
  return facts_.core.is_transferring() || facts_.room.level() == DiskLevel::kFull;
}

absl::Status ServingState::NotLeader() const {
  KVORUM_RETURN_IF_ERROR(CheckNotSuperseded());
  const raft::RaftCore& core = facts_.core;
  const std::optional<NodeId> leader = core.heard_leader_id();
  if (core.is_transferring()) {
    return MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                     "this controller is handing its leadership over; try again shortly");
  }
  if (core.is_leader() && MustRest()) {
    return MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                     "the disk of this controller is full, and no controller with free space can "
                     "take over; free up space or enlarge the disk. Reads still work");
  }
  if (const absl::Status& obstacle = facts_.controller.raise_obstacle();
      core.is_leader() && !obstacle.ok()) {
    return MakeError(ErrorReason::LEADER_NOT_AVAILABLE, MessageOf(obstacle));
  }
  if (!leader.has_value() || leader == facts_.config.self.node_id) {
    return MakeError(
        ErrorReason::LEADER_NOT_AVAILABLE,
        fmt::format("no active controller is known in epoch {}; try again shortly", core.epoch()));
  }
  const std::string& where = facts_.peers.EndpointsOf(*leader, core.epoch()).client;
  absl::Status status = MakeError(
      ErrorReason::NOT_CONTROLLER,
      fmt::format("the active controller is node {} {} (epoch {})", *leader,
                  where.empty() ? "at an address not yet known" : "at " + where, core.epoch()));
  SetErrorFact(status, "node_id", std::to_string(facts_.config.self.node_id.value()));
  SetErrorFact(status, "leader_id", std::to_string(leader->value()));
  SetErrorFact(status, "leader_epoch", std::to_string(core.epoch().value()));
  if (!where.empty()) {
    SetErrorFact(status, "leader_endpoint", where);
  }
  return status;
}

absl::Status ServingState::CheckIsPosition(const v1::Position& position) const {
  if (position.offset() < 0 || position.epoch() < 0) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("position offset {} epoch {}: neither may be negative",
                                 position.offset(), position.epoch()));
  }
  if (position.generation() != facts_.config.generation) {
    return MakeError(ErrorReason::GENERATION_MISMATCH,
                     fmt::format("position has generation {}, but this cluster has generation {}; "
                                 "the cluster was recovered or restored, so that write may be lost",
                                 position.generation(), facts_.config.generation));
  }
  return absl::OkStatus();
}

absl::Status ServingState::CheckIsOnLog(const v1::Position& position) const {
  KVORUM_RETURN_IF_ERROR(CheckIsPosition(position));
  const raft::RaftCore& core = facts_.core;
  if (core.EpochBelow(Offset(position.offset())) == Epoch(position.epoch())) {
    return absl::OkStatus();
  }
  return MakeError(ErrorReason::POSITION_DISCARDED,
                   fmt::format("offset {} of epoch {} is not a position in the log, which covers "
                               "{} to {}; that write was lost or is too old to verify",
                               position.offset(), position.epoch(), core.log_start_offset(),
                               core.log_end_offset()));
}

}  // namespace kvorum
