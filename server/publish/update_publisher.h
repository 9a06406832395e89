#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/stream.pb.h"
#include "server/base/budget.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/metadata/acls/caller.h"
#include "server/metadata/metadata_image.h"
#include "server/publish/committed_log.h"
#include "server/publish/committed_state.h"
#include "server/publish/committed_update.h"
#include "server/publish/freshness.h"
#include "server/publish/publisher_config.h"
#include "server/publish/shared_messages.h"
#include "server/publish/subscriber_sink.h"
#include "server/publish/subscription.h"
#include "server/publish/subscription_queue.h"
#include "server/publish/subscriptions.h"

namespace kvorum::publish {

struct SubscriberLag {
  std::string name;
  std::string owner;  // the principal or the address
  int64_t lag = 0;    // committed offsets that have not been sent
};

// Pushes committed metadata to any number of subscribers (in KIP-595, brokers fetch it). It is a
// deterministic state machine that turns events from the node into Deliver calls. Each commit is
// encoded once, on arrival, and each subscriber is only a cursor. Owned by runtime/publish_runner
// (or the simulator); publish loop only.
class UpdatePublisher {
 public:
  UpdatePublisher(PublisherConfig config, CommittedLog& log);
  UpdatePublisher(const UpdatePublisher&) = delete;
  UpdatePublisher& operator=(const UpdatePublisher&) = delete;

  // --- from node, in order ---
  // REQUIRES: update.from is the end of the update before it (or any, for the first).
  void OnCommit(const CommittedUpdate& update);
  // The image after everything up to the last OnCommit; ends each run of commits.
  void OnImage(TimePoint now, std::shared_ptr<const MetadataImage> image);
  // Does the same without sending anything. REQUIRES: OnImage follows before any subscriber's
  // event.
  void OnEarlierImage(const std::shared_ptr<const MetadataImage>& image);
  void OnLeader(LeaderView leader);
  // While the node is stale, a stream gets the applied state and then GoAway, but no bookmarks.
  void OnFreshness(Freshness freshness) { freshness_ = freshness; }

  // --- from subscribers ---
  // Starts a stream. The sink must stay valid until its Close is called or OnClosed returns. An
  // invalid request closes the sink with an error. `caller` and `address` are as in RequestContext.
  SubscriptionId Subscribe(TimePoint now, const v1::SubscribeRequest& request, SubscriberSink& sink,
                           const CallerPtr& caller = nullptr, std::string_view address = {});
  void OnReady(TimePoint now, SubscriptionId id);  // the last delivery was taken
  void OnClosed(SubscriptionId id);  // the subscriber is gone; its sink is not used again

  void HandleTimer(TimePoint now);
  TimePoint NextDeadline() const;

  // Sends GoAway to every subscriber, and closes each stream once its last delivery is accepted.
  void BeginShutdown(TimePoint now);

  size_t subscription_count() const { return subscriptions_.size(); }
  // Returns how many subscriptions the next commit visits even if it matches no filter.
  size_t awake_count() const { return subscriptions_.awake_count(); }
  size_t tail_bytes() const { return state_.tail().bytes(); }
  // Returns how many committed offsets have not been sent to the slowest subscriber.
  int64_t max_lag() const;
  std::vector<SubscriberLag> SlowestSubscribers(size_t limit) const;
  // Streams that were ended because their subscriber was too slow.
  int64_t slow_endings() const { return slow_endings_; }
  // Returns how often the permissions of a stream have been evaluated.
  int64_t permission_checks() const { return permission_checks_; }

 private:
  // Returns the filter of a new subscriber (null for everything), or the reason for rejecting it.
  absl::StatusOr<std::shared_ptr<const SubscriptionFilter>> Validate(
      const v1::SubscribeRequest& request) const;

  // Returns true if the next message may be sent, according to ACLs that are at least as new as its
  // content. Ends the stream if a permission was revoked.
  bool MayGoOn(TimePoint now, Subscription& subscription);
  // Returns the image that covers every commit in the ring, or null if it is still in transit.
  std::shared_ptr<const MetadataImage> ImageForChecks() const;
  // Evaluates the stream's permissions. Returns false, and ends the stream, if it has lost access.
  bool Authorize(TimePoint now, Subscription& subscription, const MetadataImage& image);
  // Returns false until it is known whether the caller had its permissions at the resume position.
  bool MayResume(Subscription& subscription);
  // Ends the stream of an ephemeral node that is not registered, and then returns false.
  bool HasItsNode(TimePoint now, Subscription& subscription);

  // Each returns true if the memory is available, and otherwise queues the stream.
  bool MayBuffer(TimePoint now, Subscription& subscription);
  bool ReserveOrWait(TimePoint now, Subscription& subscription, size_t bytes);
  void StopWaiting(Subscription& subscription);

  void CheckWaitingStreams(TimePoint now);
  void BufferWaitingStreams(TimePoint now);
  bool CanServeWaitingStreams() const;

  void PumpAll(TimePoint now);
  // Serves the streams that new commits can concern.
  void PumpAwake(TimePoint now);
  void PumpUnlessSlow(TimePoint now, Subscription& subscription);
  // Sends the next message, if there is one and the last was taken.
  void Pump(TimePoint now, Subscription& subscription);
  void OnTick(TimePoint now, Subscription& subscription);
  bool IsStale(TimePoint now) const;
  // Returns whether to end a stream for which there is nothing to send at the moment.
  bool MustLeave(TimePoint now, const Subscription& subscription) const;
  // Returns when the streams of a stale node are next checked, or kNever if there are no streams.
  TimePoint NextStaleCheck() const;

  // Sends the log the request that a cursor is waiting for.
  void Ask(StreamCursor::Need need, const Subscription& subscription);
  void OnLogRead(SubscriptionId id, const absl::StatusOr<std::vector<CommittedUpdate>>& updates);
  void OnCommittedEnd(SubscriptionId id, const absl::StatusOr<Offset>& end);

  void GoAway(Subscription& subscription, std::string message);
  // Closes the stream with `status` once the delivery in flight is accepted. Nothing else is sent.
  void EndWithError(TimePoint now, Subscription& subscription, absl::Status status);
  // Ends the stream of a slow subscriber. `why` goes into the error message.
  void EndSlow(TimePoint now, Subscription& subscription, const std::string& why);
  void OnStalled(TimePoint now, Subscription& subscription);
  void Close(Subscription& subscription, absl::Status status);
  void Remove(Subscription& subscription);

  const PublisherConfig config_;
  CommittedLog& log_;
  CommittedState state_;
  SharedMessages shared_;
  Budget slots_;
  Budget buffers_;
  SharedCharges shared_charges_{buffers_};
  Subscriptions subscriptions_;
  SubscriptionQueue unchecked_;   // these wait for a check of their permissions
  SubscriptionQueue unbuffered_;  // these wait for memory, and have no delivery in flight
  bool can_check_ = false;
  size_t buffered_when_refused_ = 0;
  TimePoint queue_moved_at_{};  // when a stream last left `unbuffered_` with its memory
  int64_t permission_checks_ = 0;
  SubscriptionId next_id_{1};
  TimePoint now_{};  // time of the current event, for callbacks from the log
  TimePoint next_tick_ = kNever;
  Freshness freshness_;
  TimePoint last_stale_check_{};
  bool shutting_down_ = false;
  int64_t slow_endings_ = 0;
};

}  // namespace kvorum::publish
