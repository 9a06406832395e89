// The two conditions that a stream must meet before UpdatePublisher builds its next message:
// current permissions, and memory for the message.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/publish/update_publisher.h"

namespace kvorum::publish {
namespace {

// A check can walk all ACLs of a principal, so only this many run between other events.
constexpr int kChecksPerTurn = 8;
// A message up to this size needs no share of the buffers, so a stream that keeps up never waits.
constexpr size_t kFreeMessageBytes = size_t{4} << 10;

absl::Status OutdatedAclsError() {
  return MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                   "this controller's ACLs do not allow the stream, but they may be outdated "
                   "because it is behind the quorum; retry, or use another controller");
}

}  // namespace

// --- permissions ---

std::shared_ptr<const MetadataImage> UpdatePublisher::ImageForChecks() const {
  return state_.is_between_commits() ? state_.Image() : nullptr;
}

bool UpdatePublisher::MayGoOn(TimePoint now, Subscription& subscription) {
  StreamAccess* access = subscription.access();
  if (access == nullptr || subscription.end().has_value()) {
    return subscription.end().has_value() || HasItsNode(now, subscription);
  }
  KVORUM_MUTANT(CommitOvertakesRights,
                if (access->was_checked() && !state_.is_between_commits()) return true);
  if (!state_.is_between_commits()) {
    return false;  // the ACLs of the newest commits have not arrived yet
  }
  if (!access->HoldsAt(state_.acl_changes(), state_.position().offset)) {
    // The check of a broker or a super-user walks no ACLs, so it does not wait for its turn.
    const std::shared_ptr<const MetadataImage> image =
        subscription.owner().has_reserve ? ImageForChecks() : nullptr;
    if (image == nullptr) {
      unchecked_.Push(subscription.owner(), subscription.id());
      return false;
    }
    if (!Authorize(now, subscription, *image)) {
      return false;
    }
  }
  return subscription.end().has_value() ||
         (HasItsNode(now, subscription) && MayResume(subscription));
}

bool UpdatePublisher::HasItsNode(TimePoint now, Subscription& subscription) {
  const SubscriptionFilter* filter = subscription.cursor().filter();
  const std::shared_ptr<const MetadataImage> image =
      filter != nullptr && filter->is_of_node() ? ImageForChecks() : nullptr;
  if (image == nullptr) {
    return true;
  }
  const Broker* node = image->brokers().Find(*filter->host());
  if (node != nullptr && std::ranges::any_of(node->topics, [filter](const std::string& topic) {
        return filter->topic_names().Contains(topic);
      })) {
    return true;
  }
  // Libraries retry after this error, which a controller that is behind needs. A denial is final.
  EndWithError(now, subscription,
               MakeError(ErrorReason::BROKER_ID_NOT_REGISTERED,
                         "filter.hosted_by_node names no registered node of these topics"));
  return false;
}

bool UpdatePublisher::Authorize(TimePoint now, Subscription& subscription,
                                const MetadataImage& image) {
  StreamAccess& access = *subscription.access();
  const bool is_first = !access.was_checked();
  unchecked_.Remove(subscription.id());
  ++permission_checks_;
  const auto filter = access.Check(config_.access, image);
  if (!filter.ok()) {
    // Clients take a denial as final, and the commits that this node lacks may grant the access.
    const bool is_behind = IsStale(now) || !freshness_.is_confirmed ||
                           subscription.cursor().needed_offset() > state_.position().offset;
    const bool is_doubtful = is_behind && absl::IsPermissionDenied(filter.status());
    EndWithError(now, subscription, is_doubtful ? OutdatedAclsError() : filter.status());
    return false;
  }
  const uint64_t filter_id = SubscriptionFilter::IdOf(filter->get());
  if (is_first) {
    subscription.cursor().SetFilter(*filter, access.HasOtherFilter(filter_id));
  } else if (filter_id != subscription.cursor().filter_id()) {
    // On reconnecting, the subscriber gets its new filter in Hello, followed by Reset.
    GoAway(subscription, "the subscriber's permissions have changed; subscribe again");
  }
  return true;
}

bool UpdatePublisher::MayResume(Subscription& subscription) {
  StreamAccess& access = *subscription.access();
  switch (access.VerifyHistory(state_.acl_changes())) {
    case StreamAccess::History::kSafe:
      return true;
    case StreamAccess::History::kUnsafe:
      subscription.cursor().ForbidResume();
      return true;
    case StreamAccess::History::kReading:
      return false;
    case StreamAccess::History::kNeedsRead:
      break;
  }
  if (!ReserveOrWait(now_, subscription, config_.log_read_bytes)) {
    return false;
  }
  subscription.ChargeBuffer(config_.log_read_bytes);
  log_.ReadCommitted(
      access.BeginHistoryRead(), config_.log_read_bytes,
      [this, id = subscription.id()](const absl::StatusOr<std::vector<CommittedUpdate>>& batches) {
        if (Subscription* found = subscriptions_.Find(id); found != nullptr) {
          found->access()->OnHistoryRead(state_.acl_changes(), batches);
          Pump(now_, *found);
        }
      });
  return false;
}

void UpdatePublisher::CheckWaitingStreams(TimePoint now) {
  const std::shared_ptr<const MetadataImage> image =
      unchecked_.empty() ? nullptr : ImageForChecks();
  can_check_ = image != nullptr;  // otherwise the next image continues
  for (int i = 0; can_check_ && i < kChecksPerTurn && !unchecked_.empty(); ++i) {
    Subscription& subscription = *subscriptions_.Find(unchecked_.NextInTurn());
    unchecked_.Remove(subscription.id());
    if (!subscription.end().has_value() && Authorize(now, subscription, *image)) {
      Pump(now, subscription);
    }
  }
}

// --- memory ---

bool UpdatePublisher::MayBuffer(TimePoint now, Subscription& subscription) {
  if (!subscription.cursor().IsNextWithin(kFreeMessageBytes)) {
    return ReserveOrWait(now, subscription, config_.max_message_bytes);
  }
  StopWaiting(subscription);
  return true;
}

bool UpdatePublisher::ReserveOrWait(TimePoint now, Subscription& subscription, size_t bytes) {
  if (unbuffered_.Contains(subscription.id())) {
    return false;
  }
  // A stream does not overtake the waiting streams of its owner.
  if (subscription.holds_buffer() || !unbuffered_.HasOwner(subscription.owner())) {
    if (subscription.ReserveBuffer(bytes)) {
      return true;
    }
    buffered_when_refused_ = buffers_.used().bytes;
  }
  unbuffered_.Push(subscription.owner(), subscription.id());
  subscription.GiveUntil(now + config_.stall_timeout);
  return false;
}

void UpdatePublisher::StopWaiting(Subscription& subscription) {
  unbuffered_.Remove(subscription.id());
  subscription.GiveUntil(kNever);
}

void UpdatePublisher::BufferWaitingStreams(TimePoint now) {
  for (size_t refused = 0; refused < unbuffered_.owner_count();) {
    Subscription& subscription = *subscriptions_.Find(unbuffered_.NextInTurn());
    if (subscription.ReserveBuffer(config_.max_message_bytes)) {
      refused = 0;
      queue_moved_at_ = now;
      StopWaiting(subscription);
      Pump(now, subscription);
    } else {
      ++refused;
      buffered_when_refused_ = buffers_.used().bytes;
    }
  }
}

bool UpdatePublisher::CanServeWaitingStreams() const {
  return (can_check_ && !unchecked_.empty()) ||
         (!unbuffered_.empty() && buffers_.used().bytes < buffered_when_refused_);
}

}  // namespace kvorum::publish
