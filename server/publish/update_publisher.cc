#include "server/publish/update_publisher.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/publish/encode_update.h"
#include "server/publish/message_builder.h"
#include "server/publish/subscribe_request.h"
#include "server/publish/subscription_filter.h"

namespace kvorum::publish {
namespace {

// A stale node keeps a new stream open for this long before it sends GoAway. Released clients reset
// their backoff on every stream that starts, so they would otherwise spin during an outage.
constexpr Duration kStaleLinger = std::chrono::milliseconds(500);
constexpr Duration kStaleCheckInterval = std::chrono::milliseconds(100);
// The byte limit of subscriptions grows with their count limit, if that is above the default.
constexpr size_t kMinSlotBytes = size_t{40} << 20;
constexpr size_t kBytesPerSlot = size_t{4} << 10;

// Drops the updates after `end`. A log read can be ahead of the image whose ACLs were checked.
std::vector<CommittedUpdate> UpTo(Offset end, std::vector<CommittedUpdate> updates) {
  std::erase_if(updates, [end](const CommittedUpdate& update) { return update.to > end; });
  return updates;
}

}  // namespace

UpdatePublisher::UpdatePublisher(PublisherConfig config, CommittedLog& log)
    : config_(std::move(config)),
      log_(log),
      state_(config_),
      slots_({.resource = "subscriptions",
              .description = "subscriptions",
              .max_count = config_.max_subscriptions,
              .max_bytes = std::max(kMinSlotBytes, config_.max_subscriptions * kBytesPerSlot),
              .setting = "stream-max-subscriptions"},
             config_.budgets),
      buffers_({.resource = "stream_buffers",
                .description = "unread stream data",
                .max_bytes = config_.buffer_max_bytes,
                .setting = "stream-buffer-max-bytes"},
               config_.budgets) {}

// --- from node ---

void UpdatePublisher::OnCommit(const CommittedUpdate& update) {
  shared_.Clear();
  state_.OnCommit(update);
}

void UpdatePublisher::OnEarlierImage(const std::shared_ptr<const MetadataImage>& image) {
  shared_.Clear();
  state_.OnImage(image);
}

// Holds `image` while serving the streams, so that a stream can start a snapshot from it.
void UpdatePublisher::OnImage(TimePoint now, std::shared_ptr<const MetadataImage> image) {
  OnEarlierImage(image);
  PumpAwake(now);
  CheckWaitingStreams(now);
}

void UpdatePublisher::OnLeader(LeaderView leader) {
  shared_.Clear();
  state_.OnLeader(std::move(leader));
  if (state_.is_leader()) {
    return;
  }
  subscriptions_.VisitAll([this](Subscription& subscription) {
    if (subscription.wants_leader() && !subscription.end().has_value()) {
      GoAway(subscription, "this controller is no longer the leader");  // sent at the next tick
    }
  });
}

// --- from subscribers ---

absl::StatusOr<std::shared_ptr<const SubscriptionFilter>> UpdatePublisher::Validate(
    const v1::SubscribeRequest& request) const {
  if (shutting_down_) {
    return MakeError(ErrorReason::SHUTTING_DOWN, "this controller is stopping; use another one");
  }
  KVORUM_RETURN_IF_ERROR(CheckFreshness(request, config_, freshness_, IsStale(now_)));
  KVORUM_RETURN_IF_ERROR(CheckSubscribeRequest(request, config_));
  if (request.source() == v1::SOURCE_LEADER) {
    KVORUM_RETURN_IF_ERROR(CheckIsLeader(state_, config_));
  }
  return SubscriptionFilter::Parse(request);
}

SubscriptionId UpdatePublisher::Subscribe(TimePoint now, const v1::SubscribeRequest& request,
                                          SubscriberSink& sink, const CallerPtr& caller,
                                          std::string_view address) {
  const SubscriptionId id = next_id_;
  ++next_id_;
  now_ = now;
  absl::StatusOr<std::shared_ptr<const SubscriptionFilter>> filter = Validate(request);
  if (!filter.ok()) {
    sink.Close(filter.status());
    return id;
  }
  const size_t filter_bytes = *filter == nullptr ? 0 : (*filter)->MemoryBytes();
  const ResumeState has = ResumeStateOf(request, SubscriptionFilter::IdOf(filter->get()), config_);
  Subscription& subscription = subscriptions_.Add(Subscription(
      id, sink,
      {request.source() == v1::SOURCE_LEADER, now + config_.ahead_timeout, now + kStaleLinger,
       request.subscriber_id(), now + config_.confirm_timeout},
      StreamCursor(config_, state_, has, *std::move(filter),
                   OwnerOfStream(request, caller.get(), address, state_.acl_changes().acls()))));
  if (request.skip_empty_commits() || request.filter().has_hosted_by_node()) {
    subscription.cursor().SkipEmptyCommits();
  }
  if (config_.access.can_refuse()) {
    subscription.SetAccess(std::make_unique<StreamAccess>(caller, request));
    // Between two images, the stream holds its place until the next one authorizes it.
    const std::shared_ptr<const MetadataImage> image = ImageForChecks();
    if (image != nullptr && !Authorize(now, subscription, *image)) {
      return id;
    }
  }
  if (absl::Status status = subscription.Admit(slots_, buffers_, shared_charges_,
                                               request.ByteSizeLong(), filter_bytes);
      !status.ok()) {
    Close(subscription, std::move(status));
    return id;
  }
  if (next_tick_ == kNever) {
    next_tick_ = now + config_.bookmark_interval / BookmarkDuty::kTicksPerInterval;
  }
  Pump(now, subscription);
  return id;
}

void UpdatePublisher::OnReady(TimePoint now, SubscriptionId id) {
  now_ = now;
  Subscription* subscription = subscriptions_.Find(id);
  if (subscription == nullptr) {
    return;
  }
  subscription->OnTaken();
  if (subscription->is_over()) {
    Close(*subscription, *subscription->end());
  } else {
    Pump(now, *subscription);
  }
}

void UpdatePublisher::OnClosed(SubscriptionId id) {
  if (Subscription* subscription = subscriptions_.Find(id); subscription != nullptr) {
    Remove(*subscription);
  }
}

// --- messages ---

void UpdatePublisher::PumpAll(TimePoint now) {
  now_ = now;
  subscriptions_.VisitAll([&](Subscription& subscription) { PumpUnlessSlow(now, subscription); });
}

void UpdatePublisher::PumpAwake(TimePoint now) {
  now_ = now;
  for (const uint64_t filter_id : state_.filtered().TakeChanged()) {
    subscriptions_.WakeFilter(filter_id);
  }
  subscriptions_.VisitInTurn([&](Subscription& subscription) {
    if (subscription.cursor().is_idle()) {
      subscriptions_.PutToSleep(subscription);  // the ticks still check its permissions
    } else {
      PumpUnlessSlow(now, subscription);
    }
  });
}

void UpdatePublisher::PumpUnlessSlow(TimePoint now, Subscription& subscription) {
  if (subscription.cursor().is_too_far_behind()) {
    EndSlow(now, subscription,
            fmt::format("{} committed offsets behind, at most {} are allowed",
                        subscription.cursor().lag(), config_.max_lag));
  } else {
    Pump(now, subscription);
  }
}

void UpdatePublisher::Pump(TimePoint now, Subscription& subscription) {
  if (const SubscriptionId id = subscription.id(); !MayGoOn(now, subscription)) {
    subscriptions_.Wake(id);  // it can be waiting for the next image
    return;
  }
  if (!subscription.is_ready()) {
    return;
  }
  StreamCursor& cursor = subscription.cursor();
  const TimePoint deadline = now + config_.stall_timeout;
  const std::optional<PlainPlace> place = cursor.plain_place();
  if (place.has_value()) {
    if (const SharedMessages::Message* shared = shared_.Find(*place); shared != nullptr) {
      cursor.SkipTo(shared->to);
      unbuffered_.Remove(subscription.id());
      subscription.ChargeBuffer(0);  // the first subscriber pays for a shared message
      subscription.Deliver(shared->delivery, deadline);
      return;
    }
  }
  if (!MayBuffer(now, subscription)) {
    return;
  }
  MessageBuilder message(config_.max_message_bytes);
  Ask(subscription.Fill(message), subscription);
  if (!cursor.failure().ok()) {
    Close(subscription, cursor.failure());
    return;
  }
  if (cursor.is_locating() || cursor.is_reading_log()) {
    subscriptions_.Wake(subscription.id());
  }
  if (message.empty() && MustLeave(now, subscription)) {
    GoAway(subscription, "this controller is not in sync with the quorum");
    subscription.Fill(message);
  }
  if (subscription.holds_buffer()) {
    subscription.ChargeMessage(message.delivery());
  } else {
    subscription.ChargeBuffer(0);
  }
  if (message.empty()) {
    return;
  }
  if (place.has_value() && cursor.plain_place().has_value()) {
    shared_.Add(*place, cursor.position(), message.delivery());
  }
  subscription.Deliver(message.delivery(), deadline);
}

void UpdatePublisher::Ask(StreamCursor::Need need, const Subscription& subscription) {
  const SubscriptionId id = subscription.id();
  switch (need) {
    case StreamCursor::Need::kNothing:
      return;
    case StreamCursor::Need::kLog:
      log_.ReadCommitted(subscription.cursor().position(), config_.log_read_bytes,
                         [this, id](const absl::StatusOr<std::vector<CommittedUpdate>>& updates) {
                           OnLogRead(id, updates);
                         });
      return;
    case StreamCursor::Need::kCommittedEnd:
      log_.ConfirmCommittedEnd(
          [this, id](const absl::StatusOr<Offset>& end) { OnCommittedEnd(id, end); });
      return;
  }
}

void UpdatePublisher::OnLogRead(SubscriptionId id,
                                const absl::StatusOr<std::vector<CommittedUpdate>>& updates) {
  Subscription* subscription = subscriptions_.Find(id);
  if (subscription == nullptr || !subscription->cursor().is_reading_log()) {
    return;
  }
  if (updates.ok()) {
    subscription->cursor().OnLogRead(
        subscription->access() == nullptr ? *updates : UpTo(state_.position().offset, *updates));
  } else if (GetErrorReason(updates.status()) == ErrorReason::POSITION_DISCARDED) {
    subscription->cursor().OnDiscarded(std::string(updates.status().message()));
  } else {
    Close(*subscription, updates.status());
    return;
  }
  Pump(now_, *subscription);
}

void UpdatePublisher::OnCommittedEnd(SubscriptionId id, const absl::StatusOr<Offset>& end) {
  Subscription* subscription = subscriptions_.Find(id);
  if (subscription == nullptr || !subscription->cursor().is_locating()) {
    return;
  }
  subscription->cursor().OnCommittedEndTold();
  if (subscription->cursor().is_confirming_start()) {
    if (end.ok()) {
      subscription->cursor().OnStartConfirmed(*end);
      Pump(now_, *subscription);
    } else {
      Close(*subscription, UnconfirmedStartError());
    }
    return;
  }
  const Offset position = subscription->cursor().position().offset;
  if (end.ok() && position > *end) {
    Close(*subscription,
          MakeError(ErrorReason::POSITION_OUT_OF_RANGE,
                    fmt::format("resume_from offset {} lies beyond the committed end {}", position,
                                *end)));
  }
}

// --- time ---

bool UpdatePublisher::IsStale(TimePoint now) const {
  KVORUM_MUTANT(StaleKeepsStreams, return false);
  return freshness_.is_stale(now);
}

bool UpdatePublisher::MustLeave(TimePoint now, const Subscription& subscription) const {
  return IsStale(now) && now >= subscription.linger_until() && !subscription.end().has_value() &&
         !subscription.cursor().is_reading_log();
}

TimePoint UpdatePublisher::NextStaleCheck() const {
  return subscriptions_.size() == 0
             ? kNever
             : std::max(freshness_.stale_at, last_stale_check_ + kStaleCheckInterval);
}

TimePoint UpdatePublisher::NextDeadline() const {
  return CanServeWaitingStreams() ? now_ : std::min(next_tick_, NextStaleCheck());
}

void UpdatePublisher::HandleTimer(TimePoint now) {
  now_ = now;
  CheckWaitingStreams(now);
  BufferWaitingStreams(now);
  if (now >= NextStaleCheck()) {
    last_stale_check_ = now;
    PumpAll(now);
  }
  if (now < next_tick_) {
    return;
  }
  state_.filtered().DropUnused(now);
  next_tick_ = subscriptions_.size() == 0 && state_.filtered().empty()
                   ? kNever
                   : now + config_.bookmark_interval / BookmarkDuty::kTicksPerInterval;
  subscriptions_.VisitAll([&](Subscription& subscription) { OnTick(now, subscription); });
}

void UpdatePublisher::OnTick(TimePoint now, Subscription& subscription) {
  if (subscription.is_stalled(now) && unbuffered_.Contains(subscription.id())) {
    subscription.GiveUntil(queue_moved_at_ + config_.stall_timeout);  // the queue still advances
  }
  if (subscription.is_stalled(now)) {
    OnStalled(now, subscription);
    return;
  }
  if (subscription.is_unconfirmed(now)) {
    Close(subscription, UnconfirmedStartError());
    return;
  }
  // A stream that has queued for memory may only be waiting for the next image.
  const bool is_ahead =
      !state_.is_known() || subscription.cursor().needed_offset() > state_.tail().end().offset;
  if (is_ahead && subscription.is_left_behind(now) && !unbuffered_.Contains(subscription.id())) {
    GoAway(subscription, "this controller is behind the resume position");
  } else if (!IsStale(now)) {
    subscription.cursor().OnBookmarkTick();
  }
  Pump(now, subscription);
}

std::vector<SubscriberLag> UpdatePublisher::SlowestSubscribers(size_t limit) const {
  std::vector<std::pair<int64_t, const Subscription*>> all;
  for (const auto& [id, subscription] : subscriptions_.by_id()) {
    all.emplace_back(subscription.cursor().lag(), &subscription);
  }
  std::stable_sort(all.begin(), all.end(),
                   [](const auto& a, const auto& b) { return a.first > b.first; });
  all.resize(std::min(all.size(), limit));
  std::vector<SubscriberLag> slowest;
  for (const auto& [lag, subscription] : all) {
    slowest.push_back({subscription->name(), std::string(subscription->owner().name), lag});
  }
  return slowest;
}

int64_t UpdatePublisher::max_lag() const {
  int64_t lag = 0;
  for (const auto& [id, subscription] : subscriptions_.by_id()) {
    lag = std::max(lag, subscription.cursor().lag());
  }
  return lag;
}

// --- endings ---

void UpdatePublisher::GoAway(Subscription& subscription, std::string message) {
  v1::MetadataUpdate update;
  update.mutable_go_away()->set_message(std::move(message));
  if (!state_.is_leader()) {
    update.mutable_go_away()->set_hint(state_.leader().leader_endpoint);
  }
  subscription.cursor().FinishWith(EncodeUpdate(update));
  subscription.EndWith(absl::OkStatus());
}

void UpdatePublisher::EndSlow(TimePoint now, Subscription& subscription, const std::string& why) {
  ++slow_endings_;
  const OffsetAndEpoch sent = subscription.cursor().position();
  absl::Status status =
      MakeError(ErrorReason::CLASS_SHED,
                fmt::format("slow consumer: {}; resume from the last position you have applied, {} "
                            "(offset/epoch) at most",
                            why, sent));
  SetErrorFact(status, "sent_offset", std::to_string(sent.offset.value()));
  SetErrorFact(status, "sent_epoch", std::to_string(sent.epoch.value()));
  EndWithError(now, subscription, std::move(status));
}

void UpdatePublisher::EndWithError(TimePoint now, Subscription& subscription, absl::Status status) {
  if (subscription.is_ready()) {
    Close(subscription, std::move(status));
    return;
  }
  // Resources are released at once. Only the final status remains to be delivered.
  subscription.Abandon(now);
  subscription.EndWith(std::move(status));
  subscription.GiveUntil(now + config_.stall_timeout);
}

void UpdatePublisher::OnStalled(TimePoint now, Subscription& subscription) {
  if (!subscription.end().has_value()) {
    const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(config_.stall_timeout);
    EndSlow(
        now, subscription,
        unbuffered_.Contains(subscription.id())
            ? fmt::format("unread data of other streams filled stream-buffer-max-bytes for {} s",
                          seconds.count())
            : fmt::format("no message was read for {} s", seconds.count()));
    return;
  }
  // CLASS_SHED makes the sink cancel the call instead of waiting for the subscriber.
  Close(subscription, GetErrorReason(*subscription.end()) == ErrorReason::CLASS_SHED
                          ? *subscription.end()
                          : MakeError(ErrorReason::CLASS_SHED,
                                      "the subscriber did not read the end of the stream"));
}

void UpdatePublisher::BeginShutdown(TimePoint now) {
  shutting_down_ = true;
  subscriptions_.VisitAll([this](Subscription& subscription) {
    if (!subscription.end().has_value()) {
      GoAway(subscription, "this controller is stopping");
    } else if (!subscription.end()->ok()) {
      Close(subscription, *subscription.end());
    }
  });
  PumpAll(now);
}

void UpdatePublisher::Close(Subscription& subscription, absl::Status status) {
  SubscriberSink& sink = subscription.sink();
  Remove(subscription);
  sink.Close(std::move(status));
}

void UpdatePublisher::Remove(Subscription& subscription) {
  const SubscriptionId id = subscription.id();
  subscription.Abandon(now_);
  unchecked_.Remove(id);
  unbuffered_.Remove(id);
  subscriptions_.Remove(id);
}

}  // namespace kvorum::publish
