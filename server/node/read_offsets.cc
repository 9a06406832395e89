#include "server/node/read_offsets.h"

#include <optional>
#include <utility>

#include "server/base/check.h"

namespace kvorum {
namespace {

std::optional<raft::AskingFollower> AskingFollowerOf(const v1::ReadBarrierRequest& request) {
  const std::optional<ReplicaKey> sender = SenderKeyOf(request.header());
  if (request.follower_epoch() == 0 || !sender.has_value()) {
    return std::nullopt;
  }
  return raft::AskingFollower{*sender, request.header().start(), Epoch(request.follower_epoch())};
}

}  // namespace

std::optional<ReplicaKey> SenderKeyOf(const v1::RaftRequestHeader& header) {
  const std::optional<Uuid> directory_id = Uuid::FromBytes(header.sender().directory_id());
  if (!directory_id.has_value()) {
    return std::nullopt;
  }
  return ReplicaKey{NodeId(header.sender().node_id()), *directory_id};
}

bool ReadOffsets::IsForThisReplica(const v1::RaftRequestHeader& header) const {
  const raft::RaftConfig& config = ports_.config;
  return header.cluster_id() == config.cluster_id && header.generation() == config.generation &&
         header.receiver().node_id() == config.self.node_id.value() &&
         header.receiver().directory_id() == config.self.directory_id.ToBytes();
}

void ReadOffsets::Find(Now now, Done done) {
  if (ports_.core.is_leader()) {
    ConfirmLeadership(now, std::move(done));
    return;
  }
  if (absl::Status status = ports_.serving_state.CheckServes(); !status.ok()) {
    done(now, std::move(status));
    return;
  }
  before_barrier_.push_back(std::move(done));
  MaybeSendBarrier(now);
}

// --- on the leader ---

void ReadOffsets::ConfirmLeadership(Now now, Done done,
                                    std::optional<raft::AskingFollower> follower) {
  if (absl::Status status = ports_.serving_state.CheckServes(); !status.ok()) {
    done(now, std::move(status));
    return;
  }
  if (!ports_.core.is_leader()) {
    done(now, ports_.serving_state.NotLeader());
    return;
  }
  ++last_token_;
  confirming_.emplace(last_token_, std::move(done));
  ports_.step_raft(now, raft::ConfirmLeadership{last_token_, follower});
}

void ReadOffsets::OnEndOfTurn(Now now) {
  if (of_turn_.empty()) {
    return;
  }
  ConfirmLeadership(now, [waiting = std::exchange(of_turn_, {})](Now, const auto& confirmed) {
    for (const auto& done : waiting) {
      done(confirmed.status());
    }
  });
}

void ReadOffsets::OnConfirmed(Now now, const raft::ReadConfirmed& read) {
  const auto it = confirming_.find(read.token);
  KVORUM_CHECK(it != confirming_.end(), "read {} was confirmed twice", read.token);
  const Done done = std::move(it->second);
  confirming_.erase(it);
  if (read.confirmed) {
    done(now, read.read_offset);
  } else {
    done(now, ports_.serving_state.NotLeader());
  }
}

void ReadOffsets::AnswerBarrier(Now now, const v1::ReadBarrierRequest& request,
                                std::function<void(Now, v1::ReadBarrierResponse)> done) {
  const auto answer = [this, done = std::move(done)](Now when, v1::RaftError error,
                                                     Offset read_offset) {
    v1::ReadBarrierResponse response;
    v1::RaftResponseHeader& header = *response.mutable_header();
    header.set_error(error);
    header.set_leader_epoch(ports_.core.epoch().value());
    header.set_leader_id(ports_.core.leader_id().value_or(NodeId(-1)).value());
    header.set_client_endpoint(ports_.client_endpoint);
    response.set_read_offset(read_offset.value());
    done(when, std::move(response));
  };
  if (!IsForThisReplica(request.header())) {
    answer(now,
           request.header().cluster_id() == ports_.config.cluster_id
               ? v1::RAFT_ERROR_INVALID_VOTER_KEY
               : v1::RAFT_ERROR_INCONSISTENT_CLUSTER_ID,
           Offset(-1));
    return;
  }
  const auto on_confirmed = [answer](Now confirmed, absl::StatusOr<Offset> read_offset) {
    if (read_offset.ok()) {
      answer(confirmed, v1::RAFT_ERROR_NONE, *read_offset);
    } else {
      answer(confirmed, v1::RAFT_ERROR_NOT_LEADER_OR_FOLLOWER, Offset(-1));
    }
  };
  ConfirmLeadership(now, on_confirmed, AskingFollowerOf(request));
}

// --- on a follower ---

void ReadOffsets::MaybeSendBarrier(Now now) {
  if (is_barrier_in_flight_ || before_barrier_.empty()) {
    return;
  }
  v1::ReadBarrierRequest request;
  if (ports_.core.hears_leader() && !ports_.core.is_quarantined()) {
    request.set_follower_epoch(ports_.core.epoch().value());
    request.mutable_header()->set_start(ports_.config.start);
  }
  is_barrier_in_flight_ = SendBarrier(
      std::move(request), [this](Now later, const auto& response) { OnBarrier(later, response); });
  // Later reads wait for the next barrier, because this one can be answered before they arrive.
  std::vector<Done> waiting = std::exchange(before_barrier_, {});
  if (is_barrier_in_flight_) {
    behind_barrier_ = std::move(waiting);
    return;
  }
  for (const Done& done : waiting) {
    done(now, ports_.serving_state.NotLeader());
  }
}

const raft::Voter* ReadOffsets::AddressToLeader(v1::RaftRequestHeader& header) const {
  const std::optional<NodeId> leader_id = ports_.core.leader_id();
  const raft::Voter* leader =
      leader_id.has_value() ? ports_.core.voters().Find(*leader_id) : nullptr;
  const ReplicaKey& self = ports_.config.self;
  if (leader == nullptr || leader->key == self) {
    return nullptr;
  }
  header.set_cluster_id(ports_.config.cluster_id);
  header.set_generation(ports_.config.generation);
  header.mutable_sender()->set_node_id(self.node_id.value());
  header.mutable_sender()->set_directory_id(self.directory_id.ToBytes());
  header.mutable_receiver()->set_node_id(leader->key.node_id.value());
  header.mutable_receiver()->set_directory_id(leader->key.directory_id.ToBytes());
  header.set_client_endpoint(ports_.client_endpoint);
  return leader;
}

bool ReadOffsets::SendBarrier(v1::ReadBarrierRequest request, BarrierDone done) {
  const raft::Voter* leader = AddressToLeader(*request.mutable_header());
  if (leader == nullptr) {
    return false;
  }
  return ports_.transport.SendReadBarrier(
      *leader, std::move(request),
      [this, done = std::move(done)](absl::StatusOr<v1::ReadBarrierResponse> response) {
        ports_.host.RunOrPost(
            [done, response = std::move(response)](Now later) { done(later, response); });
      });
}

void ReadOffsets::OnBarrier(Now now, const absl::StatusOr<v1::ReadBarrierResponse>& response) {
  is_barrier_in_flight_ = false;
  if (ports_.serving_state.has_failed()) {
    return;
  }
  const bool is_good = response.ok() && response->header().error() == v1::RAFT_ERROR_NONE &&
                       response->read_offset() >= 0;
  for (const Done& done : std::exchange(behind_barrier_, {})) {
    if (is_good) {
      done(now, Offset(response->read_offset()));
    } else {
      done(now, ports_.serving_state.NotLeader());
    }
  }
  MaybeSendBarrier(now);
}

void ReadOffsets::FailBarriers(Now now, const absl::Status& status) {
  for (const Done& done : std::exchange(before_barrier_, {})) {
    done(now, status);
  }
  for (const Done& done : std::exchange(behind_barrier_, {})) {
    done(now, status);
  }
}

}  // namespace kvorum
