#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/controller/active_controller.h"
#include "server/node/node.h"

namespace kvorum {

// Gives the active controller its view of the log and the voters. Owned by Node; loop thread only.
class Node::Appender : public controller::LogAppender {
 public:
  Appender(Node& node, raft::RaftCore& core) : node_(node), core_(core) {}

  Offset log_end_offset() const override { return core_.log_end_offset(); }
  std::vector<VoterLevels> voter_levels() const override {
    return node_.peers_.LevelsOf(node_.promotions_.WithSuccessor(core_.voters()));
  }
  std::optional<NodeId> FindExposedNode() const override {
    if (node_.config_.is_exposed) {
      return node_.config_.raft.self.node_id;
    }
    const raft::RaftDescription quorum = core_.Describe();
    for (const raft::ReplicaDescription& replica : quorum.replicas) {
      if (node_.peers_.exposed().contains(replica.key)) {
        return replica.key.node_id;
      }
    }
    return std::nullopt;
  }
  void VisitSyncedEnds(const std::function<void(NodeId, Offset)>& visit) const override {
    for (const auto& [id, voter] : core_.voters().voters()) {
      if (const std::optional<Offset> end = core_.synced_end(voter.key)) {
        visit(id, *end);
      }
    }
  }
  EpochSpans epoch_spans() const override {
    EpochSpans spans;
    Offset start = core_.log_start_offset();
    // The epoch of the snapshot at the log's start counts, even if none of its records is left.
    for (Offset at = std::max(start, Offset(1)); at <= core_.log_end_offset(); at = start + 1) {
      const raft::EpochEnd end = core_.EndOfEpoch(*core_.EpochBelow(at));
      v1::EpochSpan& span = *spans.Add();
      span.set_epoch(end.epoch.value());
      span.set_start_offset(start.value());
      span.set_end_offset(end.end_offset.value());
      start = end.end_offset;
    }
    return spans;
  }
  absl::Status CheckIsOnLog(const v1::Position& position) const override {
    return node_.serving_state_.CheckIsOnLog(position);
  }
  absl::Status CheckGrowth() const override {
    return node_.disk_space_.CheckGrowth(node_.config_.raft.self, core_.voters());
  }
  controller::Room room() const override { return node_.MeasureRoom(); }
  void ConfirmLeadership(const std::function<void(const absl::Status&)>& done) override {
    node_.read_offsets_.ConfirmAtEndOfTurn(done);
  }
  void Append(Now now, Epoch epoch, int32_t record_count,
              std::shared_ptr<const std::string> payload) override {
    bytes_ += payload->size();
    core_.Step(now, raft::AppendRecords{epoch, record_count, std::move(payload)});
  }

  // Returns the bytes appended since the last OnTakenOver.
  size_t bytes() const { return bytes_; }
  void OnTakenOver() { bytes_ = 0; }

 private:
  size_t bytes_ = 0;
  Node& node_;
  raft::RaftCore& core_;
};

}  // namespace kvorum
