#include "server/node/describe_quorum.h"

#include <algorithm>

#include "server/commands/brokers/broker_fencing.h"
#include "server/commands/features/features_commands.h"
#include "server/commands/placement/served_topics.h"
#include "server/metadata/restored_image.h"
#include "server/node/describe_store.h"

namespace kvorum {
namespace {

int64_t AgeMs(const std::optional<TimePoint>& then, TimePoint now) {
  return then.has_value()
             ? std::chrono::duration_cast<std::chrono::milliseconds>(now - *then).count()
             : -1;
}

void SetAddress(const raft::PeerAddress& address, v1::ReplicaStatus& status) {
  status.mutable_controller_endpoint()->set_host(address.host);
  status.mutable_controller_endpoint()->set_port(address.port);
}

v1::DiskState ToProto(raft::DiskState disk) { return static_cast<v1::DiskState>(disk); }

v1::ReplicaStatus MakeStatus(const raft::ReplicaDescription& replica, TimePoint now) {
  v1::ReplicaStatus status;
  status.set_node_id(replica.key.node_id.value());
  status.set_directory_id(replica.key.directory_id.ToString());
  if (replica.is_voter) {
    SetAddress(replica.address, status);
  }
  status.set_log_end_offset(replica.log_end_offset.has_value() ? replica.log_end_offset->value()
                                                               : -1);
  status.set_last_fetch_age_ms(AgeMs(replica.last_fetch, now));
  status.set_last_caught_up_age_ms(AgeMs(replica.last_caught_up, now));
  status.set_disk(ToProto(replica.disk));
  status.set_last_heard_age_ms(AgeMs(replica.last_heard, now));
  return status;
}

void AddWhatPeersSaid(const KnownPeers& peers, TimePoint now, v1::ReplicaStatus& replica) {
  const NodeId id(replica.node_id());
  replica.set_client_endpoint(peers.EndpointsOf(id).client);
  const ReplicaKey key{id, *Uuid::Parse(replica.directory_id())};
  replica.set_loading(peers.IsLoading(key));
  if (const auto profile = peers.ProfileOf(key)) {
    replica.set_kafka_directory_id(profile->directory_id.ToString());
  }
  const auto& disks = peers.disks();
  const auto disk = std::find_if(disks.begin(), disks.end(), [&](const auto& known) {
    return known.first.node_id == id &&
           known.first.directory_id.ToString() == replica.directory_id();
  });
  if (disk == disks.end()) {
    return;
  }
  // What the node says of its own disk holds until it says otherwise.
  const bool was_heard_since = disk->first != peers.self() && replica.last_heard_age_ms() >= 0 &&
                               replica.last_heard_age_ms() < AgeMs(disk->second.at, now);
  if (!was_heard_since) {
    replica.set_disk(ToProto(disk->second.disk));
  }
}

void AddAddressProblem(const KnownPeers& peers, TimePoint now, v1::ReplicaStatus& voter) {
  const auto found = peers.address_failures().find(NodeId(voter.node_id()));
  if (found == peers.address_failures().end()) {
    return;
  }
  const AddressFailure& failure = found->second;
  if (failure.address.host == voter.controller_endpoint().host() &&
      failure.address.port == static_cast<uint16_t>(voter.controller_endpoint().port())) {
    v1::AddressProblem& problem = *voter.mutable_address_problem();
    problem.set_cause(failure.cause);
    problem.set_age_ms(std::max<int64_t>(0, AgeMs(failure.since, now)));
    problem.set_empty_data_directory(failure.has_empty_directory);
    problem.set_other_directory_id(failure.other_directory_id);
  }
}

void AddRivals(const raft::RaftDescription& raft, TimePoint now,
               v1::DescribeQuorumResponse& response) {
  for (const raft::Rival& rival : raft.rivals) {
    v1::Rival& shown = *response.add_rivals();
    shown.set_node_id(std::max(rival.node_id.value(), -1));  // a bootstrap server's is unknown
    shown.set_process_id(rival.start);
    shown.set_last_heard_age_ms(AgeMs(rival.last_heard, now));
  }
  if (raft.yielded_to.has_value()) {
    response.set_yielded_to(raft.yielded_to->value());
  }
}

void AddCopyProgress(const raft::RaftDescription& raft, v1::DescribeQuorumResponse& response) {
  if (const auto& copied = raft.copied_snapshot; copied.has_value() && copied->chunk_count > 0) {
    v1::SnapshotCopyProgress& progress = *response.mutable_snapshot_copy();
    progress.set_total_bytes(copied->size_bytes);
    progress.set_copied_bytes(copied->size_bytes * raft.copied_chunks / copied->chunk_count);
  }
}

// Only the leader asks the other voters about their processes.
void AddProcesses(const raft::RaftDescription& raft, const KnownPeers& peers,
                  v1::DescribeQuorumResponse& response) {
  if (const v1::ProcessHealth* own = peers.ProcessOf(peers.self().node_id)) {
    *response.mutable_process() = *own;
  }
  for (v1::ReplicaStatus& voter : *response.mutable_voters()) {
    const v1::ProcessHealth* process = peers.ProcessOf(NodeId(voter.node_id()));
    if (process != nullptr && raft.role == raft::Role::kLeader) {
      *voter.mutable_process() = *process;
    }
  }
}

v1::StandbyStatus DescribeStandby(const raft::RaftDescription& raft, NodeId node, TimePoint now) {
  v1::StandbyStatus standby;
  standby.set_node_id(node.value());
  if (raft.role != raft::Role::kLeader || raft.leader_id == node) {
    return standby;
  }
  std::optional<TimePoint> last_fetch;
  for (const raft::ReplicaDescription& replica : raft.replicas) {
    last_fetch =
        replica.key.node_id == node ? std::max(last_fetch, replica.last_fetch) : last_fetch;
  }
  // An observer is unknown if it has not fetched in this epoch, or if the leader has forgotten it.
  const TimePoint latest = std::max(raft.leading_since, now - raft::kObserverSessionTimeout);
  standby.set_fetch_age_ms(AgeMs(last_fetch.value_or(latest), now));
  return standby;
}

std::map<BrokerId, std::string> RefusedBrokers(const MetadataImage& image,
                                               const BrokerLiveness& liveness) {
  std::map<BrokerId, std::string> reasons = liveness.Refusals();
  for (const auto& [id, broker] : image.brokers().brokers) {
    if (std::string reason = ExplainOutdatedBroker(*broker, image.features().metadata_level());
        !reason.empty()) {
      reasons.emplace(id, std::move(reason));
    }
  }
  return reasons;
}

}  // namespace

v1::DataPlaneStatus DescribeDataPlane(const MetadataImage& image, const BrokerLiveness& liveness,
                                      uint64_t generation) {
  v1::DataPlaneStatus status;
  for (const auto& [id, broker] : image.brokers().brokers) {
    status.set_broker_count(status.broker_count() + 1);
    if (!broker->is_fenced) {
      status.set_active_broker_count(status.active_broker_count() + 1);
      if (liveness.IsLagging(id)) {
        status.add_lagging_brokers(id.value());
      }
    } else if (!broker->is_drained && !ServesOnlyExclusiveTopics(image, id)) {
      status.add_fenced_brokers(id.value());
    }
    if (broker->is_drained) {
      status.add_drained_brokers(id.value());
    }
    if (liveness.IsRejecting(id) && liveness.HasLiveSession(id)) {
      status.add_rejecting_brokers(id.value());
    }
  }
  for (const BrokerId id : image.brokers().stalled) {
    if (liveness.HasLiveSession(id)) {
      status.add_stalled_brokers(id.value());
    }
  }
  for (const auto& [id, reason] : RefusedBrokers(image, liveness)) {
    v1::DataPlaneStatus::RefusedBroker& refused = *status.add_refused_brokers();
    refused.set_broker_id(id.value());
    refused.set_reason(reason);
  }
  const TopicsImage& topics = image.topics();
  status.set_partition_count(static_cast<int64_t>(topics.partition_count));
  status.set_offline_partition_count(topics.count(PartitionTrait::kLeaderless));
  status.set_under_replicated_partition_count(
      CountReplicated(topics, PartitionTrait::kUnderReplicated));
  status.set_under_min_isr_partition_count(CountReplicated(topics, PartitionTrait::kUnderMinIsr));
  status.set_unfencing_disabled(AreBrokersHeldBack(image.configs()));
  status.set_kafka_listener_delay_ms(liveness.ListenerOverload() / std::chrono::milliseconds(1));
  AddFillingNamespaces(image, status);
  AddFillingSessions(image, status);
  status.set_kafka_listener_held(image.kafka().IsHeld(generation));
  status.set_awaits_resume(status.kafka_listener_held() ||
                           AwaitsResume(image.provenance(), image.configs()));
  return status;
}

v1::GenerationSummary SummarizeGeneration(const MetadataImage& image, uint64_t generation,
                                          bool with_contents) {
  // A cluster that was founded on Kafka's files also starts at a high offset.
  const KafkaImage& kafka = image.kafka();
  const bool is_founded = kafka.is_enabled() && !kafka.IsHeld(generation) &&
                          kafka.cluster->epoch() > 0 && !kafka.cluster->kraft_voters().empty();
  v1::GenerationSummary summary;
  summary.set_is_restored(WasRestored(image.provenance()) && !is_founded);
  if (with_contents) {
    summary.set_last_commit_time_ms(image.provenance().append_time_ms);
    summary.set_broker_count(static_cast<int32_t>(image.brokers().brokers.size()));
    summary.set_topic_count(static_cast<int64_t>(image.topics().by_id.size()));
  }
  return summary;
}

bool MayBeVoter(const raft::RaftDescription& raft, const ReplicaKey& replica) {
  return raft.voters.empty() || raft.voters.Contains(replica) ||
         raft.committed_voters.Contains(replica);
}

v1::QuorumVoter MakeQuorumVoter(const raft::Voter& voter) {
  v1::QuorumVoter out;
  out.set_node_id(voter.key.node_id.value());
  out.set_directory_id(voter.key.directory_id.ToString());
  out.mutable_controller_endpoint()->set_host(voter.address.host);
  out.mutable_controller_endpoint()->set_port(voter.address.port);
  return out;
}

v1::QuorumView MakeQuorumView(const raft::VoterSet& voters) {
  v1::QuorumView view;
  for (const auto& [id, voter] : voters.voters()) {
    *view.add_voters() = MakeQuorumVoter(voter);
  }
  view.set_majority(static_cast<int32_t>(voters.majority()));
  view.set_fault_tolerance(static_cast<int32_t>(voters.fault_tolerance()));
  return view;
}

v1::DescribeClusterResponse DescribeCluster(const raft::RaftDescription& raft,
                                            const KnownPeers& peers) {
  v1::DescribeClusterResponse response;
  const auto add = [&](const ReplicaKey& key) -> v1::ControllerNode& {
    v1::ControllerNode& node = *response.add_controllers();
    node.set_node_id(key.node_id.value());
    node.set_directory_id(key.directory_id.ToString());
    node.set_leader(raft.heard_leader_id == key.node_id);
    node.set_client_endpoint(peers.EndpointsOf(key.node_id).client);
    return node;
  };
  for (const auto& [id, voter] : raft.voters.voters()) {
    v1::ControllerNode& node = add(voter.key);
    node.set_voter(true);
    node.mutable_controller_endpoint()->set_host(voter.address.host);
    node.mutable_controller_endpoint()->set_port(voter.address.port);
  }
  for (const raft::ReplicaDescription& replica : raft.replicas) {
    if (!replica.is_voter) {
      add(replica.key);
    }
  }
  response.set_fault_tolerance(static_cast<int32_t>(raft.voters.fault_tolerance()));
  return response;
}

v1::DescribeQuorumResponse DescribeQuorum(const raft::RaftDescription& raft,
                                          const KnownPeers& peers, TimePoint now) {
  v1::DescribeQuorumResponse response;
  response.set_role(raft.is_voter || raft.role == raft::Role::kLeader
                        ? std::string(raft::RoleName(raft.role))
                        : "observer");
  response.set_high_watermark(raft.high_watermark.has_value() ? raft.high_watermark->value() : -1);
  response.set_log_start_offset(raft.log_start_offset.value());
  response.set_log_end_offset(raft.log_end.offset.value());
  response.set_latest_snapshot_end(
      raft.latest_snapshot.has_value() ? raft.latest_snapshot->offset.value() : -1);
  response.set_quarantined(raft.is_quarantined);
  AddRivals(raft, now, response);
  AddCopyProgress(raft, response);
  for (const auto& [id, voter] : raft.committed_voters.voters()) {
    *response.add_committed_voters() = MakeQuorumVoter(voter);
  }
  response.set_voters_offset(raft.voters_offset.has_value() ? raft.voters_offset->value() : -1);
  response.set_voter_change_pending(raft.is_changing_voters);
  response.set_fault_tolerance(static_cast<int32_t>(raft.voters.fault_tolerance()));
  if (raft.failures_tolerated.has_value()) {
    response.set_failures_tolerated_now(*raft.failures_tolerated);
  }
  if (raft.role == raft::Role::kLeader) {
    for (const raft::ReplicaDescription& replica : raft.replicas) {
      *(replica.is_voter ? response.add_voters() : response.add_observers()) =
          MakeStatus(replica, now);
    }
  } else {
    // Only the leader knows the replicas' progress.
    for (const auto& [id, voter] : raft.voters.voters()) {
      raft::ReplicaDescription replica;
      replica.key = voter.key;
      replica.address = voter.address;
      replica.is_voter = true;
      replica.disk = voter.key == peers.self() ? raft.disk : raft::DiskState::kUnknown;
      *response.add_voters() = MakeStatus(replica, now);
    }
  }
  for (v1::ReplicaStatus& observer : *response.mutable_observers()) {
    AddWhatPeersSaid(peers, now, observer);
  }
  for (v1::ReplicaStatus& voter : *response.mutable_voters()) {
    AddWhatPeersSaid(peers, now, voter);
    if (raft.role == raft::Role::kLeader) {
      AddAddressProblem(peers, now, voter);
    }
    if (raft.role == raft::Role::kLeader && raft.leader_id == NodeId(voter.node_id())) {
      voter.set_last_fetch_age_ms(0);
      voter.set_last_caught_up_age_ms(0);
      voter.set_last_heard_age_ms(0);
    }
  }
  AddProcesses(raft, peers, response);
  if (const std::optional<NodeId> standby = peers.standby()) {
    *response.mutable_standby() = DescribeStandby(raft, *standby, now);
  }
  return response;
}

}  // namespace kvorum
