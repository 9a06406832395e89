#include "server/publish/subscribe_request.h"

#include <fmt/format.h>

#include <string>

#include "client/common/text/utf8.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/metadata/acls/authorizer.h"
#include "server/metadata/acls/budget_owner.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum::publish {
namespace {

constexpr size_t kMaxSubscriberIdBytes = 256;

absl::Status CheckSubscriber(const v1::SubscribeRequest& request) {
  if (request.subscriber_id().size() > kMaxSubscriberIdBytes) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("subscriber_id of {} bytes, at most {} are allowed",
                                 request.subscriber_id().size(), kMaxSubscriberIdBytes));
  }
  if (request.has_broker_id() && request.broker_id() < 0) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("broker_id {} is negative", request.broker_id()));
  }
  if (request.has_broker_epoch() && request.broker_epoch() < 0) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("broker_epoch {} is negative", request.broker_epoch()));
  }
  return absl::OkStatus();
}

absl::Status CheckResumeFrom(const v1::Position& from, uint64_t generation) {
  if (from.offset() < 0 || from.epoch() < 0) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("resume_from offset {} epoch {}: neither may be negative",
                                 from.offset(), from.epoch()));
  }
  if (from.generation() != generation) {
    return MakeError(ErrorReason::GENERATION_MISMATCH,
                     fmt::format("resume_from has generation {}, but this cluster has generation "
                                 "{}; subscribe again without resume_from to get a snapshot",
                                 from.generation(), generation));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckSubscribeRequest(const v1::SubscribeRequest& request,
                                   const PublisherConfig& config) {
  if (!request.cluster_id().empty() && request.cluster_id() != config.cluster_id) {
    return MakeError(
        ErrorReason::INCONSISTENT_CLUSTER_ID,
        fmt::format("cluster_id {} was sent to cluster {}",
                    CutText(request.cluster_id(), kMaxSubscriberIdBytes), config.cluster_id));
  }
  KVORUM_RETURN_IF_ERROR(CheckSubscriber(request));
  if (request.has_resume_from()) {
    KVORUM_RETURN_IF_ERROR(CheckResumeFrom(request.resume_from(), config.generation));
  }
  KVORUM_RETURN_IF_ERROR(CheckReadOptions(request.start()));
  if (!v1::Source_IsValid(request.source())) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("source has the unknown value {}; use SOURCE_LOCAL or "
                                 "SOURCE_LEADER",
                                 static_cast<int>(request.source())));
  }
  return absl::OkStatus();
}

absl::Status CheckFreshness(const v1::SubscribeRequest& request, const PublisherConfig& config,
                            const Freshness& freshness, bool is_stale) {
  if (freshness.is_superseded) {
    return SupersededError();
  }
  // This node may be superseded without knowing it. GENERATION_MISMATCH would make the subscriber
  // replace its newer state with this node's.
  const bool is_this_cluster =
      request.cluster_id().empty() || request.cluster_id() == config.cluster_id;
  if (is_stale && is_this_cluster && request.has_resume_from() &&
      request.resume_from().generation() != config.generation) {
    return MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                     "resume_from belongs to another generation, and this controller is not in "
                     "sync with a quorum; use another controller");
  }
  return absl::OkStatus();
}

absl::Status CheckIsLeader(const CommittedState& state, const PublisherConfig& config) {
  if (state.is_leader()) {
    return absl::OkStatus();
  }
  KVORUM_MUTANT(SourceIgnored, return absl::OkStatus());
  const LeaderView& leader = state.leader();
  const NodeId leader_id = leader.leader_id.value_or(NodeId(-1));
  absl::Status status = MakeError(
      ErrorReason::NOT_CONTROLLER,
      fmt::format(
          "the leader is {} at {}; subscribe there, because the request requires the leader",
          leader_id, leader.leader_endpoint));
  SetErrorFact(status, "node_id", std::to_string(config.node_id.value()));
  SetErrorFact(status, "leader_id", std::to_string(leader_id.value()));
  SetErrorFact(status, "leader_endpoint", leader.leader_endpoint);
  return status;
}

ResumeState ResumeStateOf(const v1::SubscribeRequest& request, uint64_t filter_id,
                          const PublisherConfig& config) {
  ResumeState has;
  has.is_empty = !request.has_resume_from();
  has.filter_changed = !request.resume_any_filter() && request.resume_filter_id() != filter_id;
  has.position = {Offset(request.resume_from().offset()), Epoch(request.resume_from().epoch())};
  KVORUM_MUTANT(FilterChangeUnnoticed, has.filter_changed = false);
  if (has.is_empty && request.has_start()) {
    const v1::Position& min = request.start().min_position();
    has.min_offset = Offset(min.generation() == config.generation ? min.offset() : 0);
    has.is_linearizable = request.start().consistency() != v1::CONSISTENCY_LOCAL;
    KVORUM_MUTANT(StreamStartsStale, has.is_linearizable = false);
  }
  return has;
}

absl::Status UnconfirmedStartError() {
  return MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                   "no leader has confirmed that this controller is up to date; retry, use another "
                   "controller, or start with CONSISTENCY_LOCAL");
}

BudgetOwner OwnerOfStream(const v1::SubscribeRequest& request, const Caller* caller,
                          std::string_view address, const AclsImage* acls) {
  BudgetOwner owner = BudgetOwnerOf(caller, address);
  if (acls == nullptr || caller == nullptr) {
    owner.has_reserve = owner.has_reserve || request.has_broker_id();
  } else if (const Authorizer authorizer(*acls, *caller); !owner.has_reserve) {
    owner.has_reserve = request.has_broker_id()
                            ? authorizer.AllowsToBe(BrokerId(request.broker_id()))
                            : authorizer.AllowsToBeABroker();
  }
  return owner;
}

}  // namespace kvorum::publish
