// The part of Node that receives the requests and responses of other controllers.
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/node/node.h"

namespace kvorum {

void Node::HandleRaftRequest(Now now, raft::RaftRequest request,
                             std::function<void(raft::RaftResponse)> done) {
  if (executor_.failed() || serving_state_.is_directory_deleted()) {
    return;
  }
  const raft::RequestHeader& header = HeaderOf(request);
  // As in Raft, a request addressed to another replica changes nothing.
  bool is_for_us =
      header.generation == config_.raft.generation &&
      (header.receiver == config_.raft.self || header.receiver.node_id == raft::kAnyNode);
  KVORUM_MUTANT(HintsOverheard, is_for_us = true);
  if (header.cluster_id == config_.raft.cluster_id && is_for_us && core_.IsOfKnownProcess(header)) {
    // Only a leader's voter set is sure to be current. Elsewhere, an unknown sender may share the
    // node id of the next leader, and clients would be sent to it.
    const bool is_voter = core_.voters().Contains(header.sender);
    if (core_.is_leader() || is_voter) {
      peers_.Learn(header.sender.node_id, header.sender, EpochOf(request), header, core_.voters());
    }
    if (const auto* fetch = std::get_if<raft::FetchRequest>(&request)) {
      if (is_voter) {
        disk_space_.NoteVoter(header.sender, fetch->disk != raft::DiskState::kNoRoom,
                              fetch->spare_disk);
      }
      peers_.NoteMemory(header.sender, fetch->memory_capacity, core_.voters());
      peers_.NoteLoading(header.sender, fetch->is_loading);
      peers_.NoteExposed(header.sender, header.is_exposed);
      peers_.NoteProfile(header.sender, fetch->kafka_profile, core_.voters());
      MaybePromote(now, *fetch);
      if (!controller_.raise_obstacle().ok()) {
        MaybeActivate(now);  // the sender may have been upgraded
      }
    }
  }
  const raft::RequestToken token =
      executor_.AddRequest(freshness_.InformSuperseded(header, std::move(done)));
  Step(now, raft::RequestReceived{token, std::move(request)});
}

void Node::HandleRaftResponse(Now now, NodeId from, raft::CorrelationId id,
                              raft::RaftResponse response) {
  const raft::ResponseHeader& header = HeaderOf(response);
  peers_.Learn(from, std::nullopt, header.leader_epoch, header, core_.voters());
  freshness_.OnResponse(now.now, response);
  if (const auto* fetch = std::get_if<raft::FetchResponse>(&response);
      fetch != nullptr && !catch_up_end_.has_value()) {
    catch_up_end_ = fetch->high_watermark;
  }
  raft::ResponseReceived answer{from, id, std::move(response)};
  if (!held_answers_.Take(now.now, disk_space_.LogCapacity(snapshots_.is_making()), answer)) {
    Step(now, std::move(answer));
  }
}

void Node::HandleSendFailure(Now now, NodeId to, raft::CorrelationId id,
                             raft::SendFailure failure) {
  Step(now, raft::RequestFailed{to, id, failure});
}

void Node::HandleReadBarrier(Now now, const v1::ReadBarrierRequest& request,
                             Done<v1::ReadBarrierResponse> done) {
  if (request.leases().empty()) {
    requests_.renewals().AnswerBarrier(now, request, std::move(done));
  } else {
    tenant_leases_.AnswerBarrier(now, request, done);
  }
  NoteWaitingFollower(now, request.header());
}

void Node::HandleForwardWrites(Now now, const v1::ForwardWritesRequest& request,
                               Done<v1::ForwardWritesResponse> done) {
  if (read_offsets_.IsForThisReplica(request.header())) {
    forwarder_.Execute(now, request, std::move(done));
    NoteWaitingFollower(now, request.header());
  } else {
    done(MakeError(ErrorReason::INVALID_VOTER_KEY, "the batch is for another replica"));
  }
}

void Node::NoteWaitingFollower(Now now, const v1::RaftRequestHeader& header) {
  if (const std::optional<ReplicaKey> sender = SenderKeyOf(header)) {
    Step(now, raft::FollowerWaits{*sender});
  }
}

}  // namespace kvorum
