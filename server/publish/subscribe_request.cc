#include "server/publish/subscribe_request.h"

#include <fmt/format.h>

#include "server/base/errors.h"
#include "server/base/status_macros.h"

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
    return MakeError(ErrorReason::INCONSISTENT_CLUSTER_ID,
                     fmt::format("cluster_id {} was sent to cluster {}", request.cluster_id(),
                                 config.cluster_id));
  }
  KVORUM_RETURN_IF_ERROR(CheckSubscriber(request));
  if (request.has_resume_from()) {
    KVORUM_RETURN_IF_ERROR(CheckResumeFrom(request.resume_from(), config.generation));
  }
  if (!v1::Source_IsValid(request.source())) {
    return MakeError(ErrorReason::INVALID_REQUEST,
                     fmt::format("source has the unknown value {}; use SOURCE_LOCAL or "
                                 "SOURCE_LEADER",
                                 static_cast<int>(request.source())));
  }
  return absl::OkStatus();
}

}  // namespace kvorum::publish
