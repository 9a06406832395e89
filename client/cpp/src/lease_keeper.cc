#include "client/cpp/src/lease_keeper.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>

#include "client/session.h"

namespace kvorum::client {

using std::chrono::milliseconds;

LeaseKeeper::LeaseKeeper(ControllerClient& client, NodeRuntime& node, milliseconds lease)
    : client_(client),
      node_(node),
      lease_(lease),
      pauses_(milliseconds(4), milliseconds(100), RandomSeed()),
      thread_([this] { Run(); }) {}

void LeaseKeeper::Wake() {
  const std::scoped_lock lock(mutex_);
  is_due_ = true;
  wake_.notify_all();
}

void LeaseKeeper::Decline(int64_t token) {
  const std::scoped_lock lock(mutex_);
  declined_.insert(token);
}

void LeaseKeeper::Leave() {
  {
    const std::scoped_lock lock(mutex_);
    leave_by_ = Clock::now() + lease_;
  }
  Wake();
  if (thread_.joinable()) {
    thread_.join();
  }
}

void LeaseKeeper::Run() {
  while (const std::optional<milliseconds> pause = Synchronize()) {
    std::unique_lock lock(mutex_);
    wake_.wait_for(lock, *pause, [this] { return is_due_; });
    is_due_ = false;
    if (leave_by_.has_value() && (Clock::now() >= *leave_by_ || node_.epoch() < 0)) {
      return;
    }
  }
}

v1::ClaimPartitionsRequest LeaseKeeper::NextRequest() {
  v1::ClaimPartitionsRequest request;
  request.set_broker_id(node_.options().id);
  request.set_broker_epoch(node_.epoch());
  *request.mutable_lease() =
      google::protobuf::util::TimeUtil::MillisecondsToDuration(lease_.count());
  request.set_highest_token(highest_token_);
  std::vector<int64_t> held = node_.ownership().HeldTokens();
  const std::scoped_lock lock(mutex_);
  std::erase_if(held, [this](int64_t token) { return declined_.contains(token); });
  request.mutable_held_tokens()->Assign(held.begin(), held.end());
  request.mutable_declined_tokens()->Assign(declined_.begin(), declined_.end());
  if (!leave_by_.has_value()) {
    request.mutable_topics()->Assign(node_.options().topics.begin(), node_.options().topics.end());
  }
  return request;
}

std::optional<milliseconds> LeaseKeeper::Synchronize() {
  const v1::ClaimPartitionsRequest request = NextRequest();
  // A stuck node lets its lease expire, so that other nodes can take over.
  if (request.broker_epoch() < 0 || node_.ownership().IsStuck(lease_)) {
    return pauses_.Next();
  }
  const Ownership::Time sent = TimeSinceBoot();
  // The timeout is short, so that a frozen leader leaves time to find its successor.
  const auto response =
      client_.ClaimPartitions(request, {.timeout = std::max(lease_ / 6, milliseconds(500))});
  if (!response.ok()) {
    const v1::ErrorReason reason = response.error().reason;
    if (reason == v1::INVALID_REQUEST || reason == v1::INVALID_TOPIC_EXCEPTION ||
        reason == v1::UNSUPPORTED_VERSION ||
        response.error().code == grpc::StatusCode::UNIMPLEMENTED) {
      node_.Fail(ToText(response.error()));
      return std::nullopt;
    }
    return pauses_.Next();
  }
  Apply(*response, sent);
  const std::scoped_lock lock(mutex_);
  for (const int64_t token : request.declined_tokens()) {
    declined_.erase(token);
  }
  if (response->is_waiting() || !response->revoked_tokens().empty()) {
    return pauses_.Next();
  }
  pauses_.Reset();
  return request.topics().empty() ? std::nullopt : std::optional(lease_ / 3);
}

void LeaseKeeper::Apply(const v1::ClaimPartitionsResponse& response, Ownership::Time sent) {
  const std::set<int64_t> revoked(response.revoked_tokens().begin(),
                                  response.revoked_tokens().end());
  std::vector<Grant> granted;
  for (const v1::PartitionClaim& claim : response.granted()) {
    highest_token_ = claim.token();
    if (!revoked.contains(claim.token())) {
      granted.push_back({claim.topic(), claim.partition_index(), claim.token()});
    }
  }
  // The remaining tenth allows for a controller whose clock runs faster than this one.
  node_.ownership().Update([&revoked](const Grant& grant) { return revoked.contains(grant.token); },
                           granted, sent + lease_ * 9 / 10);
}

}  // namespace kvorum::client
