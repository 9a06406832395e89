// Serves `kafka-metadata-quorum add-controller` and `remove-controller`.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "client/common/text/address_text.h"
#include "server/kafka/front/handlers.h"

namespace kvorum::kafka {
namespace {

// KRaft's Raft layer has other errors than its controller. It reports a change that is not possible
// yet as a timeout.
Error VoterChangeError(Call& call, const absl::Status& status) {
  Error error = call.ErrorOf(status);
  if (call.needs_other_controller) {
    return {ErrorReason::NOT_LEADER_OR_FOLLOWER, MessageOf(status)};
  }
  switch (GetErrorReason(status)) {
    case ErrorReason::VOTER_NOT_CAUGHT_UP:
    case ErrorReason::VOTER_CHANGE_PENDING:
    case ErrorReason::VOTER_UNREACHABLE:
    case ErrorReason::QUORUM_AT_RISK:
      return {ErrorReason::REQUEST_TIMED_OUT, MessageOf(status)};
    case ErrorReason::OBSERVER_ONLY:
      return {ErrorReason::INVALID_REQUEST, MessageOf(status)};
    case ErrorReason::LAST_VOTER:
      return {ErrorReason::VOTER_NOT_FOUND, MessageOf(status)};
    default:
      return error;
  }
}

absl::StatusOr<Backend::VoterChange> PlanVoterChange(const KafkaImage& kafka,
                                                     const v1::DescribeQuorumResponse& quorum,
                                                     const AddRaftVoterRequest& request) {
  const auto listener =
      std::find_if(request.listeners.begin(), request.listeners.end(), [&kafka](const auto& one) {
        return absl::EqualsIgnoreCase(one.name, kafka.cluster->listener_name());
      });
  if (listener == request.listeners.end()) {
    return InvalidRequest(
        fmt::format("the voter needs the listener {}", kafka.cluster->listener_name()));
  }
  for (const v1::ReplicaStatus& voter : quorum.voters()) {
    if (voter.node_id() == request.voter_id) {
      return MakeError(
          ErrorReason::DUPLICATE_VOTER,
          fmt::format("controller {} is a voter; if its disk was replaced, remove it first",
                      request.voter_id));
    }
  }
  // The leader still lists an observer for some minutes after it has lost its data.
  const v1::ReplicaStatus* newest = nullptr;
  for (const v1::ReplicaStatus& observer : quorum.observers()) {
    if (observer.node_id() == request.voter_id && observer.last_heard_age_ms() >= 0 &&
        KafkaDirectoryId(kafka, observer, /*is_voter=*/false) == request.directory_id &&
        (newest == nullptr || observer.last_heard_age_ms() < newest->last_heard_age_ms())) {
      newest = &observer;
    }
  }
  if (newest == nullptr) {
    return MakeError(
        ErrorReason::VOTER_NOT_CAUGHT_UP,
        fmt::format("controller {} does not fetch with this directory id; start it with "
                    "`kvorumd kafka start`, and let it catch up",
                    request.voter_id));
  }
  v1::AddVoterRequest change;
  v1::QuorumVoter& voter = *change.mutable_voter();
  voter.set_node_id(request.voter_id);
  voter.set_directory_id(newest->directory_id());
  // Kafka's tool sends these hosts for a wildcard listener. The controller knows its real one.
  const std::string reported(SplitHostPort(newest->client_endpoint()).host);
  const bool is_placeholder =
      listener->host == "localhost" || listener->host == "0.0.0.0" || listener->host == "::";
  voter.mutable_controller_endpoint()->set_host(
      is_placeholder && !reported.empty() ? reported : listener->host);
  voter.mutable_controller_endpoint()->set_port(listener->port);
  return change;
}

absl::StatusOr<Backend::VoterChange> PlanVoterChange(const KafkaImage& kafka,
                                                     const v1::DescribeQuorumResponse& quorum,
                                                     const RemoveRaftVoterRequest& request) {
  for (const v1::ReplicaStatus& voter : quorum.voters()) {
    if (voter.node_id() == request.voter_id &&
        KafkaDirectoryId(kafka, voter, /*is_voter=*/true) == request.directory_id) {
      v1::RemoveVoterRequest change;
      change.set_node_id(voter.node_id());
      change.set_directory_id(voter.directory_id());
      return change;
    }
  }
  return MakeError(ErrorReason::VOTER_NOT_FOUND,
                   fmt::format("controller {} is not a voter with this directory id; see "
                               "`kafka-metadata-quorum describe --replication`",
                               request.voter_id));
}

template <typename Request>
void ChangeVoters(const ExchangePtr<Request>& call) {
  const auto finish = [call](const absl::Status& status) {
    VoterChangeError(*call, status).CopyTo(call->response);
    call->Finish();
  };
  const std::string& cluster_id = call->state.config.cluster_id;
  if (call->request.cluster_id.value_or(cluster_id) != cluster_id) {
    return finish(
        MakeError(ErrorReason::INCONSISTENT_CLUSTER_ID, "this cluster's id is " + cluster_id));
  }
  call->backend.DescribeQuorum(call->api, [call,
                                           finish](const absl::StatusOr<v1::DescribeQuorumResponse>&
                                                       quorum) {
    const KafkaImage& kafka = call->state.image.kafka;
    if (!quorum.ok() || !quorum->active_controller()) {
      return finish(MakeError(ErrorReason::NOT_CONTROLLER, "this controller is not the leader"));
    }
    if (call->request.voter_id < 0 || call->request.directory_id.is_zero()) {
      return finish(InvalidRequest("the voter needs an id and a directory id"));
    }
    if (HasStaticQuorum(*kafka.cluster)) {
      return finish(MakeError(
          ErrorReason::UNSUPPORTED_VERSION,
          "the quorum is static; run `kafka-features upgrade --feature kraft.version=1` first"));
    }
    absl::StatusOr<Backend::VoterChange> change = PlanVoterChange(kafka, *quorum, call->request);
    if (!change.ok()) {
      return finish(change.status());
    }
    call->backend.ChangeVoters(call->api, *std::move(change), call->Context(), finish);
  });
}

}  // namespace

Uuid KafkaDirectoryId(const KafkaImage& kafka, const v1::ReplicaStatus& replica, bool is_voter) {
  if (is_voter && HasStaticQuorum(*kafka.cluster)) {
    return {};  // as in KRaft
  }
  if (const std::optional<Uuid> reported = Uuid::Parse(replica.kafka_directory_id())) {
    return *reported;
  }
  const v1::KafkaVoter* stored = FindKafkaVoter(kafka.cluster->kraft_voters(), replica.node_id());
  return (is_voter && stored != nullptr ? Uuid::FromBytes(stored->directory_id())
                                        : Uuid::Parse(replica.directory_id()))
      .value_or(Uuid());
}

void Handle(const ExchangePtr<AddRaftVoterRequest>& call) { ChangeVoters(call); }

void Handle(const ExchangePtr<RemoveRaftVoterRequest>& call) { ChangeVoters(call); }

// A KRaft controller that has not been switched yet raises its epoch without end unless its
// pre-votes are rejected. The response repeats its own epoch, so it learns nothing.
void Handle(const ExchangePtr<VoteRequest>& call) {
  for (const auto& topic : call->request.topics) {
    call->response.topics.push_back({.name = topic.name});
    for (const VoteRequest::Partition& partition : topic.partitions) {
      call->response.topics.back().partitions.push_back(
          {.index = partition.index, .leader_epoch = partition.replica_epoch});
    }
  }
  call->Finish();
}

}  // namespace kvorum::kafka
