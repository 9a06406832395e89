#include "server/commands/claims/claims_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/brokers/broker_fencing.h"
#include "server/commands/claims/hand_over.h"
#include "server/commands/claims/partition_sets.h"
#include "server/commands/sessions/locks.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {
namespace {

using PartitionSets = google::protobuf::RepeatedPtrField<v1::PartitionSet>;

int CountItems(const PartitionSets& sets) {
  int count = 0;
  for (const v1::PartitionSet& set : sets) {
    count += std::max(set.partition_indexes_size(), 1);
  }
  return count;
}

absl::Status CheckClaimRequest(const v1::ClaimPartitionsRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckBrokerId(request.broker_id()));
  v1::WriteOptions allowed;
  allowed.set_validate_only(IsWitnessCheck(request));
  if (request.options().ByteSizeLong() > allowed.ByteSizeLong()) {
    return InvalidRequest(
        "ClaimPartitions takes no write options; it is safe to repeat without them");
  }
  const v1::NodeProgress& progress = request.progress();
  if (std::max({request.held_tokens_size(), request.declined_tokens_size(),
                progress.opening_tokens_size(), progress.closing_tokens_size(),
                progress.stalled_tokens_size(), CountItems(progress.ready()),
                CountItems(progress.declined()), CountItems(progress.prepared_standbys()),
                request.load().tokens_size()}) > kMaxClaimsPerLease) {
    return InvalidRequest(fmt::format("a node can hold at most {} claims", kMaxClaimsPerLease));
  }
  if (request.load().tokens_size() != request.load().totals_size()) {
    return InvalidRequest("the load report must have one total for each token");
  }
  if (request.has_exited() && (!request.topics().empty() || !request.held_tokens().empty())) {
    return InvalidRequest("a node that has exited serves nothing; send no topics and no tokens");
  }
  return absl::OkStatus();
}

absl::Status CheckClaimant(const MetadataImage& image, const v1::ClaimPartitionsRequest& request) {
  const BrokerId id(request.broker_id());
  KVORUM_RETURN_IF_ERROR(
      CheckBrokerEpoch(image.brokers(), id, BrokerEpoch(request.broker_epoch())));
  const Broker& broker = *image.brokers().Find(id);
  if (!broker.is_ephemeral) {
    return absl::OkStatus();
  }
  if (image.claims().FindLease(broker.epoch) == nullptr) {
    return MakeError(ErrorReason::BROKER_ID_NOT_REGISTERED,
                     fmt::format("the lease of node {} has ended; register again", id));
  }
  // The call was authorized for the registered topics only.
  for (const std::string& name : request.topics()) {
    if (!std::ranges::binary_search(broker.topics, name)) {
      return InvalidRequest(
          fmt::format("node {} did not register for topic {}; register again to change its topics",
                      id, ShownText(name)));
    }
  }
  return absl::OkStatus();
}

// `stored` is null if the node has no lease.
absl::StatusOr<v1::LeaseRecord> PlanRenewal(const CommandContext& context,
                                            const v1::ClaimPartitionsRequest& request,
                                            const v1::LeaseRecord* stored) {
  // A lower max-lease-ms must not end the nodes that already run.
  constexpr Duration kHighestSetting = std::chrono::hours(24);
  const bool has_had_lease = stored != nullptr || request.highest_token() > 0;
  KVORUM_ASSIGN_OR_RETURN(
      v1::LeaseRecord lease,
      PlanLease(context, request.topics(), request.lease(),
                has_had_lease ? kHighestSetting : context.policy.max_lease, request.capacity()));
  if (stored != nullptr && stored->duration_ms() != lease.duration_ms()) {
    return InvalidRequest(
        fmt::format("the lease is {} ms; register again to change it", stored->duration_ms()));
  }
  lease.set_broker_id(request.broker_id());
  lease.set_broker_epoch(request.broker_epoch());
  lease.set_reports_progress(request.has_progress());
  lease.set_stopping(request.progress().is_stopping() || (stored != nullptr && stored->stopping()));
  lease.set_principal(stored == nullptr ? "" : stored->principal());
  return lease;
}

// The lease can outlive its registration, because a node with a fixed id may have restarted
// already.
absl::StatusOr<CommandResult<v1::ClaimPartitionsResponse>> EndLeaseOfExitedNode(
    const CommandContext& context, const v1::ClaimPartitionsRequest& request,
    const v1::LeaseRecord* stored) {
  CommandResult<v1::ClaimPartitionsResponse> result;
  if (stored == nullptr || stored->broker_id() != request.broker_id()) {
    KVORUM_RETURN_IF_ERROR(CheckClaimant(context.image, request));
  } else if (stored->generation() == context.generation && !IsWitnessCheck(request)) {
    result.records.emplace_back().mutable_remove_lease()->set_broker_epoch(request.broker_epoch());
  }
  return result;
}

// Decides one call of ClaimPartitions.
class ClaimsUpdate {
 public:
  ClaimsUpdate(const CommandContext& context, const v1::ClaimPartitionsRequest& request,
               v1::LeaseRecord lease)
      : context_(context),
        request_(request),
        topics_(context.image.topics()),
        claims_(context.image.claims()),
        active_{.image = context.image},
        lease_(std::move(lease)),
        broker_(*FindHolder(context.image, lease_)),
        next_token_(NextLockNumber(context)) {
    change_.set_broker_epoch(lease_.broker_epoch());
  }

  CommandResult<v1::ClaimPartitionsResponse> Decide() && {
    if (broker_.is_ephemeral && broker_.is_fenced && MayUnfence(context_.image, broker_.id)) {
      records_ = UnfenceBroker(context_.image, broker_.id);
    }
    response_.set_is_fenced(broker_.is_fenced && records_.empty());
    Reconcile();
    for (const std::string& name : lease_.topics()) {
      if (const Topic* topic = topics_.Find(name); topic != nullptr && HasUnclaimed(*topic)) {
        Offer(*topic);
      }
    }
    response_.set_is_handing_over(lease_.stopping() && claim_count_ > 0);
    AddPrivateRecords();
    return {.records = std::move(records_), .response = std::move(response_), .is_atomic = false};
  }

 private:
  // Compares the stored claims with those that the node reports.
  void Reconcile() {
    std::set<int64_t> unmatched(request_.held_tokens().begin(), request_.held_tokens().end());
    for (const Claim* claim : claims_.OfLease(broker_.epoch)) {
      const bool is_held = unmatched.erase(claim->token) > 0;
      bool is_received = is_held || claim->token <= request_.highest_token();
      KVORUM_MUTANT(LateCallReleasesClaim, is_received = true);
      if (is_received && !is_held) {
        Release(*claim);
      } else {
        Keep(*claim, is_received);
      }
    }
    response_.mutable_revoked_tokens()->Add(unmatched.begin(), unmatched.end());
    KVORUM_MUTANT(ServiceEndedClaimReleasing,
                  *response_.mutable_releasing_tokens() = response_.revoked_tokens());
  }

  // The target of a move becomes the leader in the same commit, so that routers follow the claim.
  void Release(const Claim& claim) {
    change_.add_released_tokens(claim.token);
    if (const Topic* topic = topics_.Find(claim.topic_id)) {
      const Partition partition = topic->partitions.Find(claim.partition).value();
      if (partition.leader == broker_.id && partition.is_reassigning() &&
          active_.Contains(PlannedOwner(partition))) {
        Change({{topic->id, claim.partition}, partition, *topic},
               AssignedTo(PlannedOwner(partition), partition));
      }
    }
  }

  void Keep(const Claim& claim, bool is_received) {
    ++claim_count_;
    const Topic* topic = topics_.Find(claim.topic_id);
    if (!is_received) {
      ReportGrant(claim, topic == nullptr ? 0 : topic->partition_count());
    }
    if (topic != nullptr && Serves(lease_, *topic)) {
      const Partition partition = topic->partitions.Find(claim.partition).value();
      led_claims_[topic->id] += partition.leader == broker_.id ? 1 : 0;
      if (partition.leader == broker_.id && !IsTargetReady(partition)) {
        return;
      }
    }
    response_.add_revoked_tokens(claim.token);
    response_.add_releasing_tokens(claim.token);
  }

  // This check keeps the cost of an idle renewal independent of the topic's size.
  bool HasUnclaimed(const Topic& topic) {
    const int32_t* hosted = topics_.hosted.Find(HostedTopic{broker_.id, topic.id});
    return hosted != nullptr && *hosted != led_claims_[topic.id];
  }

  // Grants the free partitions that the node leads, and lists the others that it is to own.
  void Offer(const Topic& topic) {
    // A deleted topic of the same name may have mapped keys to other partitions.
    const Claim* any = claims_.FindAny(*topic.name);
    bool is_blocked = (any != nullptr && any->topic_id != topic.id) ||
                      claims_.granting_generation != context_.generation;
    KVORUM_MUTANT(ClaimNeverBlocked, is_blocked = false);
    const std::set<int32_t> ready = ReadyPartitions(topic);
    v1::ClaimsRecord::Grants grants;
    grants.set_first_token(next_token_);
    topic.partitions.VisitHostedBy(broker_.id, 0, [&](int32_t index, const Partition& partition) {
      const Claim* claim = claims_.Find(*topic.name, index);
      if (PlannedOwner(partition) != broker_.id ||
          (!is_blocked && claim != nullptr && IsKept(*claim))) {
        return true;
      }
      if (partition.leader != broker_.id) {
        if (partition.leader != kNoLeader && ready.contains(index) && MayTakePartitions()) {
          Change({{topic.id, index}, partition, topic},
                 MovingTo(broker_.id, partition, /*is_ready=*/true));
        }
        ReportIncoming(topic, index);
      } else if (is_blocked || claim != nullptr || !MayTakePartitions()) {
        response_.set_is_waiting(true);
        ReportIncoming(topic, index);
      } else if (claim_count_ < kMaxClaimsPerLease) {
        ++claim_count_;
        grants.add_partition_indexes(index);
        ReportGrant({*topic.name, topic.id, index, next_token_++}, topic.partition_count());
      }
      return true;
    });
    if (!grants.partition_indexes().empty()) {
      grants.set_topic_name(*topic.name);
      grants.set_topic_id(topic.id.ToBytes());
      *change_.add_grants() = std::move(grants);
    }
  }

  bool MayTakePartitions() const { return broker_.is_active() && !lease_.stopping(); }

  std::set<int32_t> ReadyPartitions(const Topic& topic) const {
    std::set<int32_t> ready;
    for (const v1::PartitionSet& set : request_.progress().ready()) {
      if (set.topic() == *topic.name && set.partition_count() == topic.partition_count()) {
        ready.insert(set.partition_indexes().begin(), set.partition_indexes().end());
      }
    }
    return ready;
  }

  void Change(const PartitionNow& now, const PartitionTarget& state) {
    if (auto record = ChangePartition(now, state, active_)) {
      records_.push_back(*std::move(record));
    }
  }

  void AddPrivateRecords() {
    const v1::LeaseRecord* stored = claims_.FindLease(broker_.epoch);
    if (lease_.topics().empty() && claim_count_ == 0) {
      if (stored != nullptr) {
        records_.emplace_back().mutable_remove_lease()->set_broker_epoch(lease_.broker_epoch());
      }
      return;
    }
    if (stored == nullptr || stored->SerializeAsString() != lease_.SerializeAsString()) {
      *records_.emplace_back().mutable_lease() = lease_;
    }
    if (!change_.grants().empty()) {
      v1::LockNumberRecord& last = *records_.emplace_back().mutable_lock_number();
      last.set_lock_number(next_token_ - 1);
      last.set_generation(context_.generation);
    }
    if (!change_.grants().empty() || !change_.released_tokens().empty()) {
      *records_.emplace_back().mutable_claims() = std::move(change_);
    }
  }

  bool IsKept(const Claim& claim) const {
    const auto& released = change_.released_tokens();
    return claim.lease == broker_.epoch &&
           !std::binary_search(released.begin(), released.end(), claim.token);
  }

  void ReportGrant(const Claim& claim, int32_t partition_count) {
    v1::PartitionClaim& granted = *response_.add_granted();
    granted.set_topic(claim.topic_name);
    granted.set_partition_index(claim.partition);
    granted.set_token(claim.token);
    granted.set_partition_count(partition_count);
  }

  void ReportIncoming(const Topic& topic, int32_t index) {
    if (!request_.has_progress() || !MayTakePartitions() ||
        claim_count_ + incoming_count_ >= kMaxClaimsPerLease) {
      return;
    }
    ++incoming_count_;
    AddToPartitionSets(topic, index, *response_.mutable_incoming());
  }

  const CommandContext& context_;
  const v1::ClaimPartitionsRequest& request_;
  const TopicsImage& topics_;
  const ClaimsImage& claims_;
  const ActiveBrokers active_;
  const v1::LeaseRecord lease_;
  const Broker& broker_;
  int64_t next_token_;
  int claim_count_ = 0;  // after this call
  int incoming_count_ = 0;
  std::map<Uuid, int32_t> led_claims_;  // the kept claims on partitions that it leads, by topic
  v1::ClaimsRecord change_;
  std::vector<v1::MetadataRecord> records_;
  v1::ClaimPartitionsResponse response_;
};

}  // namespace

absl::StatusOr<CommandResult<v1::ClaimPartitionsResponse>> Execute(
    const CommandContext& context, const v1::ClaimPartitionsRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckClaimRequest(request));
  const v1::LeaseRecord* stored =
      context.image.claims().FindLease(BrokerEpoch(request.broker_epoch()));
  if (request.has_exited()) {
    return EndLeaseOfExitedNode(context, request, stored);
  }
  KVORUM_RETURN_IF_ERROR(CheckClaimant(context.image, request));
  KVORUM_ASSIGN_OR_RETURN(v1::LeaseRecord lease, PlanRenewal(context, request, stored));
  if (stored != nullptr && stored->generation() != context.generation) {
    // A recovery may have lost the end of this lease, so it must expire.
    CommandResult<v1::ClaimPartitionsResponse> result;
    *result.response.mutable_revoked_tokens() = request.held_tokens();
    result.response.set_is_fenced(true);
    return result;
  }
  return ClaimsUpdate(context, request, std::move(lease)).Decide();
}

absl::Status CheckClaimHeld(const CommandContext& context, const v1::PartitionClaim& claim) {
  if (claim.topic().empty() || claim.token() <= 0) {
    return InvalidRequest("the claim lacks its topic or token; pass it as it was granted");
  }
  const ClaimsImage& claims = context.image.claims();
  const Claim* held = claims.Find(claim.topic(), claim.partition_index());
  if (held != nullptr && held->token == claim.token() &&
      claims.FindLease(held->lease)->generation() == context.generation) {
    return absl::OkStatus();
  }
  return MakeError(
      ErrorReason::LOCK_NOT_HELD,
      fmt::format("partition {} of topic {} is not claimed with token {}; stop serving it",
                  claim.partition_index(), ShownText(claim.topic()), claim.token()));
}

}  // namespace kvorum
