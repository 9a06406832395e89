// The part of KraftController that accompanies a running node.
#include <fmt/format.h>

#include <utility>

#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/status_macros.h"
#include "server/kafka/take_over/cluster_usage.h"
#include "server/kafka/take_over/kraft_controller.h"
#include "server/offline/format.h"

namespace kvorum {
namespace {

constexpr Duration kObservationInterval = std::chrono::milliseconds(200);

v1::KafkaVoter VoterAt(NodeId id, const std::string& host, uint16_t port) {
  v1::KafkaVoter voter;
  voter.set_node_id(id.value());
  voter.set_host(host);
  voter.set_port(port);
  return voter;
}

}  // namespace

absl::Status KraftController::Prepare(ServerConfig& config) {
  if (is_waiting()) {
    admission_->Restrict(config);
    return absl::OkStatus();
  }
  const std::string& name = file_.listeners.front().name;
  if (const std::string& stored = agreement_.status().state().listener_name();
      !stored.empty() && stored != name) {
    return InvalidRequest(fmt::format(
        "{}: controller.listener.names is {}, but the log announces the controllers as {}, and a "
        "broker with another name exits. Keep that name in every file. To secure the listener, "
        "change only its protocol in listener.security.protocol.map",
        file_.path, name, stored));
  }
  KVORUM_ASSIGN_OR_RETURN(const MetaProperties properties, ReadMetaProperties(config.data_dir));
  std::vector<v1::KafkaVoter> voters;
  for (const InitialVoter& voter : properties.initial_voters) {
    // No Kafka directory has this id, so even an older release never takes the voter's place.
    voters.push_back(VoterAt(voter.key.node_id, voter.host, voter.port));
    voters.back().set_directory_id(voter.key.directory_id.ToBytes());
  }
  admission_->Configure(agreement_.status().state());
  KVORUM_RETURN_IF_ERROR(admission_->CheckNoRuleIgnored());
  admission_->Save(storage_.directory());
  admission_->Restrict(config);
  KVORUM_RETURN_IF_ERROR(agreement_.SyncWithData(properties.generation, voters, name));
  unused_hash_.reset();
  if (agreement_.MayRecover()) {
    if (const auto first = storage_.LoadImage(agreement_.status().state().decided()); first.ok()) {
      unused_hash_ = ClientStateHash(**first);
    }
  }
  config.quorum_bootstrap_servers = OtherAddresses();
  config.kafka_directory_id = Uuid::FromBytes(agreement_.status().directory_id());
  member_ = properties;
  Publish("");
  return absl::OkStatus();
}

Duration KraftController::Observe(Member& member) {
  const std::optional<MemberFacts> facts = member.ReadFacts();
  if (!facts.has_value()) {
    return kObservationInterval;
  }
  StoreInheritedVote(*facts);
  member.SetInheritsVote(agreement_.status().state().claims_vote());
  admission_->Poll();
  // An image that is still catching up could bring a retired trust store back.
  if (facts->is_ready) {
    admission_->Follow(*facts->configs, agreement_.status().state(), storage_.directory());
  }
  members_.Clear();
  for (const auto& [id, voter] : facts->raft.voters.voters()) {
    *members_.Add() = VoterAt(id, voter.address.host, voter.address.port);
  }
  final_image_ = facts->final_image;
  UpdateUsage(facts);
  member.SetMayBeUnused(unused_hash_.has_value() && usage_ != ClusterUsage::kUsed);
  Publish("", facts->is_ready && final_image_ == nullptr ? facts->raft.epoch.value() : 0);
  const std::vector<kafka::SwitchPeer> successors = CollectSuccessors(*facts);
  has_ended_ = final_image_ != nullptr || agreement_.HasEnded(successors) ||
               (!facts->is_ready && MustYieldToKraft());
  return kObservationInterval;
}

void KraftController::OnNodeStopped(Member& member) {
  UpdateUsage(member.ReadFacts());  // a client may have written since the last observation
  Publish("");
}

absl::Status KraftController::OnStorageClosed() {
  member_.reset();
  if (const auto image = std::exchange(final_image_, nullptr)) {
    KVORUM_ASSIGN_OR_RETURN(const v1::HandBackSnapshot snapshot, storage_.Export(image));
    KVORUM_RETURN_IF_ERROR(agreement_.HandBack(snapshot));
  }
  KVORUM_RETURN_IF_ERROR(agreement_.FinishInterruptedWork());
  Publish(DescribeWait({}));
  return absl::OkStatus();
}

void KraftController::StoreInheritedVote(const MemberFacts& facts) {
  if (facts.inherits_vote || (facts.raft.is_voter && !facts.raft.is_changing_voters)) {
    if (const absl::Status status = agreement_.SetInheritsVote(facts.inherits_vote); !status.ok()) {
      LogWarning("move", "cannot save the state of the promotion: {}", MessageOf(status));
    }
  }
}

std::vector<kafka::SwitchPeer> KraftController::CollectSuccessors(const MemberFacts& facts) {
  using enum rpc::SwitchPeers::Pace;
  const bool is_unused = usage_ == ClusterUsage::kUnused;
  const bool leads_unused = is_unused && facts.raft.role == raft::Role::kLeader;
  peers_.SetPace(!facts.is_ready ? kFast : leads_unused ? kSlow : kPaused);
  std::vector<std::string> problems;
  std::vector<kafka::SwitchPeer> peers = CollectPeers(problems);
  // A working cluster gives way only to a used one, or two unused ones could swap their members.
  std::erase_if(peers, [&facts](const kafka::SwitchPeer& peer) {
    return facts.is_ready && (!peer.status.is_used() || peer.status.leader_epoch() == 0);
  });
  return peers;
}

void KraftController::UpdateUsage(const std::optional<MemberFacts>& facts) {
  using enum RecoveryPermission;
  usage_ = facts.has_value() ? UsageOf(*facts, unused_hash_) : ClusterUsage::kUsed;
  const bool is_unused = usage_ == ClusterUsage::kUnused;
  const bool is_used = usage_ == ClusterUsage::kUsed || !unused_hash_.has_value();
  permission_ = is_used || final_image_ != nullptr ? kRefused : is_unused ? kAllowed : kUnknown;
  agreement_.set_disposable(is_unused);
}

}  // namespace kvorum
