#include "server/metadata/claims/claims_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/metadata/brokers/broker_fencing.h"
#include "server/metadata/claims/assignment.h"
#include "server/metadata/request_checks.h"
#include "server/metadata/sessions/locks.h"
#include "server/metadata/topics/topic_validation.h"

namespace kvorum {
namespace {

absl::Status CheckClaimRequest(const MetadataImage& image,
                               const v1::ClaimPartitionsRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckBrokerId(request.broker_id()));
  if (request.options().ByteSizeLong() > 0) {
    return InvalidRequest(
        "ClaimPartitions takes no write options; it is safe to repeat without them");
  }
  if (request.topics_size() > kMaxTopicsPerLease ||
      std::max(request.held_tokens_size(), request.declined_tokens_size()) > kMaxClaimsPerLease) {
    return InvalidRequest(
        fmt::format("a broker can serve at most {} exclusive topics and hold {} claims",
                    kMaxTopicsPerLease, kMaxClaimsPerLease));
  }
  if (image.kafka().is_enabled()) {
    return InvalidRequest("a Kafka cluster has no exclusive topics; use a separate cluster");
  }
  for (const std::string& name : request.topics()) {
    KVORUM_RETURN_IF_ERROR(ValidateTopicName(name));
    if (const Topic* topic = image.topics().Find(name); topic != nullptr && !topic->is_exclusive) {
      return InvalidRequest(fmt::format(
          "topic '{}' is replicated; create it with --exclusive, or serve it with a ReplicatedNode",
          name));
    }
  }
  return CheckBrokerEpoch(image.brokers(), BrokerId(request.broker_id()),
                          BrokerEpoch(request.broker_epoch()));
}

absl::StatusOr<v1::LeaseRecord> PlanLease(const CommandContext& context,
                                          const v1::ClaimPartitionsRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(
      const Duration duration,
      ParseDurationField("lease", request.lease(), std::chrono::seconds(1),
                         std::chrono::floor<std::chrono::seconds>(context.policy.max_lease)));
  v1::LeaseRecord lease;
  lease.set_broker_id(request.broker_id());
  lease.set_broker_epoch(request.broker_epoch());
  lease.set_duration_ms(std::chrono::ceil<std::chrono::milliseconds>(duration).count());
  lease.set_generation(context.generation);
  const std::set<std::string> topics(request.topics().begin(), request.topics().end());
  lease.mutable_topics()->Assign(topics.begin(), topics.end());
  return lease;
}

// Decides one call of ClaimPartitions.
class ClaimsUpdate {
 public:
  ClaimsUpdate(const CommandContext& context, v1::LeaseRecord lease)
      : context_(context),
        claims_(context.image.claims()),
        lease_(std::move(lease)),
        broker_(lease_.broker_id()),
        next_token_(NextLockNumber(context)) {
    change_.set_broker_epoch(lease_.broker_epoch());
  }

  // Compares the stored claims with those that the broker reports.
  void Reconcile(const v1::ClaimPartitionsRequest& request) {
    std::set<int64_t> unmatched(request.held_tokens().begin(), request.held_tokens().end());
    for (const Claim* claim : claims_.OfLease(BrokerEpoch(lease_.broker_epoch()))) {
      const bool is_held = unmatched.erase(claim->token) > 0;
      bool is_received = is_held || claim->token <= request.highest_token();
      KVORUM_MUTANT(LateCallReleasesClaim, is_received = true);
      if (is_received && !is_held) {
        change_.add_released_tokens(claim->token);
        continue;
      }
      ++claim_count_;
      if (!is_received) {
        ReportGrant(claim->topic_name, claim->partition, claim->token);
      }
      if (!IsAssigned(*claim)) {
        response_.add_revoked_tokens(claim->token);
      }
    }
    response_.mutable_revoked_tokens()->Add(unmatched.begin(), unmatched.end());
  }

  // Grants the partitions of `topic` that the broker leads, unless they are claimed.
  void Grant(const Topic& topic) {
    // A deleted topic of the same name may have mapped keys to other partitions.
    const Claim* any = claims_.FindAny(*topic.name);
    bool is_blocked = (any != nullptr && any->topic_id != topic.id) ||
                      claims_.granting_generation != context_.generation;
    KVORUM_MUTANT(ClaimNeverBlocked, is_blocked = false);
    v1::ClaimsRecord::Grants grants;
    grants.set_first_token(next_token_);
    topic.partitions.VisitHostedBy(broker_, 0, [&](int32_t index, const Partition& partition) {
      const Claim* claim = claims_.Find(*topic.name, index);
      if (partition.leader != broker_ || (!is_blocked && claim != nullptr && IsKept(*claim))) {
        return true;
      }
      if (is_blocked || claim != nullptr) {
        response_.set_is_waiting(true);
      } else if (claim_count_ < kMaxClaimsPerLease) {
        ++claim_count_;
        grants.add_partition_indexes(index);
        ReportGrant(*topic.name, index, next_token_++);
      }
      return true;
    });
    if (!grants.partition_indexes().empty()) {
      grants.set_topic_name(*topic.name);
      grants.set_topic_id(topic.id.ToBytes());
      *change_.add_grants() = std::move(grants);
    }
  }

  CommandResult<v1::ClaimPartitionsResponse> Finish() && {
    CommandResult<v1::ClaimPartitionsResponse> result{.response = std::move(response_)};
    *result.records.emplace_back().mutable_lease() = lease_;
    if (!change_.grants().empty()) {
      v1::LockNumberRecord& last = *result.records.emplace_back().mutable_lock_number();
      last.set_lock_number(next_token_ - 1);
      last.set_generation(context_.generation);
    }
    if (lease_.topics().empty() && claim_count_ == 0) {
      result.records.emplace_back().mutable_remove_lease()->set_broker_epoch(lease_.broker_epoch());
    } else if (!change_.grants().empty() || !change_.released_tokens().empty()) {
      *result.records.emplace_back().mutable_claims() = std::move(change_);
    }
    return result;
  }

 private:
  bool IsAssigned(const Claim& claim) const {
    const Topic* topic = context_.image.topics().Find(claim.topic_id);
    return topic != nullptr && Serves(lease_, *topic) &&
           topic->partitions.Find(claim.partition).value().leader == broker_;
  }

  bool IsKept(const Claim& claim) const {
    const auto& released = change_.released_tokens();
    return claim.lease.value() == lease_.broker_epoch() &&
           !std::binary_search(released.begin(), released.end(), claim.token);
  }

  void ReportGrant(const std::string& topic, int32_t partition, int64_t token) {
    v1::PartitionClaim& granted = *response_.add_granted();
    granted.set_topic(topic);
    granted.set_partition_index(partition);
    granted.set_token(token);
  }

  const CommandContext& context_;
  const ClaimsImage& claims_;
  const v1::LeaseRecord lease_;
  const BrokerId broker_;
  int64_t next_token_;
  int claim_count_ = 0;  // after this call
  v1::ClaimsRecord change_;
  v1::ClaimPartitionsResponse response_;
};

}  // namespace

absl::StatusOr<CommandResult<v1::ClaimPartitionsResponse>> Execute(
    const CommandContext& context, const v1::ClaimPartitionsRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckClaimRequest(context.image, request));
  KVORUM_ASSIGN_OR_RETURN(const v1::LeaseRecord lease, PlanLease(context, request));
  const v1::LeaseRecord* stored =
      context.image.claims().FindLease(BrokerEpoch(request.broker_epoch()));
  if (stored != nullptr && stored->generation() != context.generation) {
    // A recovery may have lost the end of this lease, so it must expire.
    CommandResult<v1::ClaimPartitionsResponse> result;
    *result.response.mutable_revoked_tokens() = request.held_tokens();
    return result;
  }
  if (stored != nullptr && stored->duration_ms() != lease.duration_ms()) {
    return InvalidRequest(
        fmt::format("the lease is {} ms; register again to change it", stored->duration_ms()));
  }
  ClaimsUpdate update(context, lease);
  update.Reconcile(request);
  for (const std::string& name : lease.topics()) {
    if (const Topic* topic = context.image.topics().Find(name)) {
      update.Grant(*topic);
    }
  }
  return std::move(update).Finish();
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
