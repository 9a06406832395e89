#include "server/node/promotions.h"

#include <algorithm>
#include <chrono>

#include "absl/strings/match.h"
#include "server/node/describe_quorum.h"

namespace kvorum {
namespace {

constexpr Duration kPromotionStepInterval = std::chrono::milliseconds(100);
// After this time, a newcomer that cannot be promoted no longer delays the others.
constexpr Duration kPromotionTurn = std::chrono::seconds(2);
// A voter whose successor has another address must be unreachable for as long as in `replace-disk`.
constexpr Duration kLostVoterWait = std::chrono::seconds(10);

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
  if (!profile_.has_value() || !kafka.is_enabled()) {
    return;
  }
  has_voted_ = has_voted_ || voters.Contains(raft_.self);
  // For KRaft, this directory is a voter. This is remembered, because the first step of the
  // promotion removes the entry.
  const auto* named = FindKafkaVoter(kafka.cluster->kraft_voters(), raft_.self.node_id.value());
  is_named_in_log_ = is_named_in_log_ ||
                     (named != nullptr && named->directory_id() == profile_->directory_id.bytes());
  profile_->only_if_listed =
      !is_named_in_log_ && (!config_.auto_join || HasStaticQuorum(*kafka.cluster));
  profile_->asks_to_vote = !has_voted_ && (!profile_->only_if_listed ||
                                           config_.static_voters.contains(raft_.self.node_id));
}

bool Promotions::IsEntitled(const raft::FetchRequest& fetch) const {
  const std::optional<raft::PeerAddress>& address = fetch.header.sender_address;
  if (!profile_.has_value() || !fetch.kafka_profile.has_value() ||
      !fetch.kafka_profile->asks_to_vote || !address.has_value()) {
    return false;
  }
  const auto listed = config_.static_voters.find(fetch.header.sender.node_id);
  return !fetch.kafka_profile->only_if_listed ||
         (listed != config_.static_voters.end() && listed->second.port == address->port &&
          absl::EqualsIgnoreCase(listed->second.host, address->host));
}

bool Promotions::IsReplaced(TimePoint now, const raft::ReplicaDescription& voter,
                            const ReplicaKey& newcomer, const KnownPeers& peers) const {
  const auto failure = peers.address_failures().find(voter.key.node_id);
  if (failure == peers.address_failures().end()) {
    return false;
  }
  if (failure->second.other_directory_id == newcomer.directory_id.ToString()) {
    return voter.last_heard < now - 2 * raft_.fetch_max_wait;
  }
  return failure->second.since < now - kLostVoterWait && voter.last_heard < now - kLostVoterWait;
}

std::optional<QuorumCommand> Promotions::NextStep(TimePoint now, const raft::FetchRequest& fetch,
                                                  const raft::RaftCore& core,
                                                  const KnownPeers& peers) {
  const ReplicaKey& key = fetch.header.sender;
  if (!IsEntitled(fetch) || core.voters().Contains(key) || now < next_step_ ||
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
  if (!is_caught_up || quorum.is_changing_voters ||
      (predecessor != nullptr && !IsReplaced(now, *predecessor, key, peers))) {
    return std::nullopt;
  }
  if (std::exchange(current_, key) != key) {
    turn_end_ = now + kPromotionTurn;
  }
  // The first steps follow each other at once, because the quorum is weaker between them.
  next_step_ = now < turn_end_ && predecessor != nullptr ? now : now + kPromotionStepInterval;
  if (predecessor != nullptr) {
    v1::RemoveVoterRequest removal;
    removal.set_node_id(key.node_id.value());
    removal.set_directory_id(predecessor->key.directory_id.ToString());
    return removal;
  }
  v1::AddVoterRequest addition;
  *addition.mutable_voter() = MakeQuorumVoter({key, *fetch.header.sender_address});
  return addition;
}

}  // namespace kvorum
