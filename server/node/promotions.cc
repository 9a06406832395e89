#include "server/node/promotions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <vector>

#include "absl/strings/match.h"
#include "server/base/errors.h"
#include "server/commands/voters/voter_lists.h"
#include "server/node/describe_quorum.h"

namespace kvorum {
namespace {

constexpr Duration kPromotionStepInterval = std::chrono::milliseconds(100);
// After this time, a newcomer that cannot be promoted no longer delays the others.
constexpr Duration kPromotionTurn = std::chrono::seconds(2);
// A voter whose successor has another address must be unreachable for as long as in `replace-disk`.
constexpr Duration kLostVoterWait = std::chrono::seconds(10);
// A newcomer that fails between the two steps delays a hand-back for at most this long.
constexpr Duration kSuccessorWait = std::chrono::minutes(1);

// A leftover controller.quorum.voters gives a dynamic quorum only addresses.
bool FollowsVoterList(const KafkaImage& kafka) {
  return kafka.is_enabled() &&
         (kafka.cluster->kraft_voters().empty() || HasStaticQuorum(*kafka.cluster));
}

v1::RemoveVoterRequest RemovalOf(const ReplicaKey& voter) {
  v1::RemoveVoterRequest removal;
  removal.set_node_id(voter.node_id.value());
  removal.set_directory_id(voter.directory_id.ToString());
  return removal;
}

}  // namespace

Promotions::Promotions(const PromotionConfig& config, const raft::RaftConfig& raft)
    : config_(config), raft_(raft) {
  if (config.kafka_directory_id.has_value()) {
    profile_ = {.directory_id = *config.kafka_directory_id};
    for (const auto& [id, address] : config.static_voters) {
      profile_->static_voters_hash += StaticVoterHash(id.value());
    }
  }
}

void Promotions::OnCaughtUp(const raft::VoterSet& voters, const KafkaImage& kafka) {
  has_voted_ = has_voted_ || voters.Contains(raft_.self);
  if (!profile_.has_value() || !kafka.is_enabled()) {
    asks_to_vote_ =
        !has_voted_ && !profile_.has_value() && config_.auto_join && !raft_.is_observer_only;
    return;
  }
  // For KRaft, this directory is a voter. The removal of a predecessor also removes that entry, so
  // the node asks for it only once that right is stored.
  const auto* entry = FindKafkaVoter(kafka.cluster->kraft_voters(), raft_.self.node_id.value());
  const bool is_named = entry != nullptr && entry->directory_id() == profile_->directory_id.bytes();
  const bool is_vacant = voters.Find(raft_.self.node_id) == nullptr;
  inherits_vote_ = !has_voted_ && is_named && !is_vacant;
  profile_->only_if_listed = !has_stored_inheritance_ && !(is_named && is_vacant) &&
                             (!config_.auto_join || HasStaticQuorum(*kafka.cluster));
  const bool is_listed =
      FollowsVoterList(kafka) && config_.static_voters.contains(raft_.self.node_id);
  // A voter that the files have removed loses its entry, and may return when they are rolled back.
  const bool was_unlisted = HasStaticQuorum(*kafka.cluster) && entry == nullptr && is_vacant;
  asks_to_vote_ = (!has_voted_ || was_unlisted) && (!profile_->only_if_listed || is_listed);
}

VoterSituation Promotions::Assess(TimePoint now, const raft::RaftDescription& quorum,
                                  const KnownPeers& peers, const KafkaImage& kafka) const {
  VoterSituation situation{.leader = raft_.self.node_id};
  std::vector<VoterListReport> reports;
  for (const raft::ReplicaDescription& replica : quorum.replicas) {
    const NodeId id = replica.key.node_id;
    const bool is_self = replica.key == raft_.self;
    if (const auto profile = peers.ProfileOf(replica.key);
        profile.has_value() && (is_self || replica.last_caught_up >= now - raft_.fetch_timeout)) {
      reports.push_back({id, profile->static_voters_hash, replica.is_voter});
    }
    if (!replica.is_voter) {
      continue;
    }
    situation.voters.insert(id);
    if (is_self || replica.last_heard >= now - raft_.fetch_timeout) {
      situation.reachable.insert(id);
    } else if (replica.last_heard.value_or(quorum.leading_since) < now - 2 * raft_.fetch_timeout) {
      situation.lost.insert(id);
    }
  }
  if (FollowsVoterList(kafka)) {
    situation.list = FindAgreedList(reports);
  }
  return situation;
}

bool Promotions::IsEntitled(const raft::FetchRequest& fetch, const VoterSituation& situation,
                            const KafkaImage& kafka) const {
  const std::optional<raft::PeerAddress>& address = fetch.header.sender_address;
  if (!fetch.asks_to_vote || !address.has_value() ||
      profile_.has_value() != fetch.kafka_profile.has_value()) {
    return false;
  }
  if (!profile_.has_value()) {
    return config_.auto_join;
  }
  const auto listed = config_.static_voters.find(fetch.header.sender.node_id);
  return !fetch.kafka_profile->only_if_listed ||
         (situation.list.has_value() && situation.list->contains(fetch.header.sender.node_id)) ||
         (FollowsVoterList(kafka) && listed != config_.static_voters.end() &&
          listed->second.port == address->port &&
          absl::EqualsIgnoreCase(listed->second.host, address->host));
}

bool Promotions::IsReplaced(TimePoint now, const raft::ReplicaDescription& voter,
                            const ReplicaKey& newcomer, const KnownPeers& peers) const {
  const auto failure = peers.address_failures().find(voter.key.node_id);
  if (failure != peers.address_failures().end() &&
      failure->second.other_directory_id == newcomer.directory_id.ToString()) {
    return voter.last_heard < now - 2 * raft_.fetch_max_wait;
  }
  return failure != peers.address_failures().end() &&
         failure->second.since < now - kLostVoterWait && voter.last_heard < now - kLostVoterWait;
}

std::optional<QuorumCommand> Promotions::NextStep(TimePoint now, const raft::FetchRequest& fetch,
                                                  const raft::RaftCore& core,
                                                  const KnownPeers& peers,
                                                  const KafkaImage& kafka) {
  const ReplicaKey& key = fetch.header.sender;
  if (core.voters().Contains(key) || now < next_step_ ||
      (key != current_ && now < turn_end_ && !core.voters().Contains(current_))) {
    return std::nullopt;
  }
  const raft::RaftDescription quorum = core.Describe();
  const raft::ReplicaDescription* predecessor = nullptr;
  bool is_caught_up = false;
  for (const raft::ReplicaDescription& replica : quorum.replicas) {
    if (replica.key == key) {
      is_caught_up = replica.last_caught_up >= now - raft_.fetch_timeout;
    } else if (replica.is_voter && replica.key.node_id == key.node_id) {
      predecessor = &replica;
    }
  }
  const VoterSituation situation = Assess(now, quorum, peers, kafka);
  const bool needs_no_list = !fetch.kafka_profile.value_or(KafkaProfile()).only_if_listed;
  if (!is_caught_up || quorum.is_changing_voters || !IsEntitled(fetch, situation, kafka) ||
      !(predecessor != nullptr ? IsReplaced(now, *predecessor, key, peers)
                               : MayPromote(situation, key.node_id, needs_no_list))) {
    return std::nullopt;
  }
  if (std::exchange(current_, key) != key) {
    turn_end_ = now + kPromotionTurn;
  }
  // The first steps follow each other at once, because the quorum is weaker between them.
  next_step_ = now < turn_end_ && predecessor != nullptr ? now : now + kPromotionStepInterval;
  if (predecessor != nullptr) {
    successor_ = {{key, *fetch.header.sender_address}, now + kSuccessorWait};
    return RemovalOf(predecessor->key);
  }
  v1::AddVoterRequest addition;
  *addition.mutable_voter() = MakeQuorumVoter({key, *fetch.header.sender_address});
  return addition;
}

void Promotions::ExpireSuccessor(TimePoint now, const raft::RaftCore& core) {
  if (successor_.has_value() && (now >= successor_->deadline || !core.is_leader() ||
                                 core.voters().Contains(successor_->voter.key))) {
    successor_.reset();
  }
}

raft::VoterSet Promotions::WithSuccessor(const raft::VoterSet& voters) const {
  return successor_.has_value() && voters.Find(successor_->voter.key.node_id) == nullptr
             ? voters.With(successor_->voter)
             : voters;
}

absl::Status Promotions::CheckMayAdd(TimePoint now, NodeId node, const raft::RaftCore& core,
                                     const KnownPeers& peers, const KafkaImage& kafka) const {
  const VoterSituation situation = Assess(now, core.Describe(), peers, kafka);
  if (!situation.list.has_value() || !WouldRemoveNewVoter(situation, node)) {
    return absl::OkStatus();
  }
  return InvalidRequest(fmt::format(
      "this static quorum follows controller.quorum.voters, which lists {0} but not node {1}. Add "
      "node {1} to that property in every controller's properties file, and restart them one at a "
      "time. It then becomes a voter automatically",
      fmt::join(*situation.list, ", "), node));
}

void Promotions::DescribeLists(const raft::RaftCore& core, const KnownPeers& peers,
                               const KafkaImage& kafka, v1::DescribeQuorumResponse& quorum) const {
  if (!FollowsVoterList(kafka) || config_.static_voters.empty()) {
    return;
  }
  uint64_t hash = 0;
  for (const auto& [id, voter] : core.voters().voters()) {
    hash += StaticVoterHash(id.value());
  }
  for (v1::ReplicaStatus& voter : *quorum.mutable_voters()) {
    const NodeId id(voter.node_id());
    const std::optional<KafkaProfile> profile = peers.ProfileOf(core.voters().Find(id)->key);
    voter.set_unlisted(!config_.static_voters.contains(id));
    voter.set_lists_other_voters(core.is_leader() && profile.has_value() &&
                                 profile->static_voters_hash != hash);
  }
}

std::optional<QuorumCommand> Promotions::NextRemoval(TimePoint now, const raft::RaftCore& core,
                                                     const KnownPeers& peers,
                                                     const KafkaImage& kafka) {
  if (!profile_.has_value() || !FollowsVoterList(kafka) || now < next_removal_) {
    return std::nullopt;
  }
  next_removal_ = now + kPromotionStepInterval;
  const raft::RaftDescription quorum = core.Describe();
  const std::optional<NodeId> retired = VoterToRemove(Assess(now, quorum, peers, kafka));
  if (!retired.has_value() || quorum.is_changing_voters) {
    return std::nullopt;
  }
  return RemovalOf(quorum.voters.Find(*retired)->key);
}

}  // namespace kvorum
