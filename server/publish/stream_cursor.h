#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/stream.pb.h"
#include "server/base/budget.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/publish/bookmark_duty.h"
#include "server/publish/commit_reader.h"
#include "server/publish/committed_state.h"
#include "server/publish/committed_update.h"
#include "server/publish/encode_update.h"
#include "server/publish/message_builder.h"
#include "server/publish/publisher_config.h"
#include "server/publish/shared_messages.h"
#include "server/publish/snapshot_reader.h"
#include "server/publish/starting_point.h"
#include "server/publish/subscription_filter.h"

namespace kvorum::publish {

// Tracks one subscriber's position and builds its messages: Hello, followed by a snapshot or the
// commits after that position. Delivery and timing are the caller's job. Owned by Subscription;
// publish loop only.
class StreamCursor {
 public:
  // A null `filter` selects everything. The stream's resources are charged to `charged_to`.
  StreamCursor(const PublisherConfig& config, CommittedState& state, const ResumeState& has,
               std::shared_ptr<const SubscriptionFilter> filter, BudgetOwner charged_to = {});

  BudgetOwner owner() const { return {owner_name_, has_reserve_}; }

  // The request that the caller must send to the log after Fill.
  enum class Need {
    kNothing,
    kLog,           // read the commits after position(), then call OnLogRead or OnDiscarded
    kCommittedEnd,  // confirm the committed end, then call OnCommittedEndTold
  };
  // Adds updates to `message` until it is full or no more are available.
  Need Fill(MessageBuilder& message);
  // Returns the error that keeps the stream from starting, or OK. Fill sets it.
  const absl::Status& failure() const { return failure_; }

  // Returns true if the next Fill adds at most about `bytes`, and leaves no snapshot or log read
  // unfinished.
  bool IsNextWithin(size_t bytes) const;
  // Returns an estimate of the memory that the cursor keeps for its later messages.
  size_t BufferedBytes() const;
  TailEntryPtr shared_commit() const { return commits_.shared_commit(); }  // not in BufferedBytes

  // Replaces the filter given to the constructor. REQUIRES: is_locating().
  void SetFilter(std::shared_ptr<const SubscriptionFilter> filter, bool filter_changed) {
    filter_ = std::move(filter);
    filter_changed_ = filter_changed;
  }
  // Starts with Reset and a snapshot instead of resuming. REQUIRES: is_locating().
  void ForbidResume() { filter_changed_ = true; }
  // See SubscribeRequest.skip_empty_commits. REQUIRES: Fill has not been called.
  void SkipEmptyCommits() { skips_empty_ = true; }
  const SubscriptionFilter* filter() const { return filter_.get(); }
  uint64_t filter_id() const { return SubscriptionFilter::IdOf(filter_.get()); }

  void OnLogRead(const std::vector<CommittedUpdate>& updates);
  void OnDiscarded(std::string why);
  void OnCommittedEndTold() { asked_for_end_ = false; }
  // Lets a linearizable stream begin once this node has applied `end`.
  void OnStartConfirmed(Offset end);
  void OnBookmarkTick() { bookmark_.OnTick(); }

  // Returns the position below which everything has been added to messages.
  OffsetAndEpoch position() const { return commits_.position(); }
  // Returns the offset that this node must have applied before the stream can begin.
  Offset needed_offset() const { return std::max(position().offset, min_offset_); }
  bool is_confirming_start() const { return is_locating() && is_unconfirmed_; }
  bool is_locating() const { return phase_ == Phase::kLocating; }
  bool is_reading_log() const { return phase_ == Phase::kReadingLog; }
  // Returns the number of committed offsets that have not been sent. If the stream skips empty
  // commits, they are counted from the first match.
  int64_t lag() const;
  // Returns true if the stream has nothing to send until its ring changes or a bookmark is due.
  bool is_idle() const;
  // Returns true if the cursor is reading commits and lags by more than the limit.
  bool is_too_far_behind() const;

  // Returns a value if the next message can be shared with other subscribers at the same place.
  std::optional<PlainPlace> plain_place() const;
  // Advances to `position` after a shared message was sent to this subscriber.
  void SkipTo(OffsetAndEpoch position);

  // Ends the stream with `last`, after any pending Hello and Reset.
  void FinishWith(const EncodedUpdate& last);
  // Releases all resources and finishes immediately. Call it before destroying the cursor.
  void Abandon(TimePoint now);
  bool is_done() const { return phase_ == Phase::kDone && preamble_.empty(); }

 private:
  enum class Phase {
    kLocating,    // waits until this node has applied as much as the subscriber
    kSnapshot,    // chunks of one immutable image
    kReadingLog,  // waits for batches that are older than the ring
    kTail,  // commits from the log and then from the ring (the filter's ring, if there is one)
    kDone,  // only the preamble remains to be sent
  };

  // Finds the subscriber's position in the local log, once the node has applied that far.
  void Locate();
  bool AcquireRing();
  // Makes the newest image's position a boundary in the filter's ring, if there is one.
  void CatchUpRing();
  // Starts a snapshot, after Hello if that has not been sent. If no image is available, the
  // subscriber is located again when one arrives.
  void BeginSnapshot(const std::optional<v1::Reset>& reset);
  void BeginLogRead();
  void AddHello(OffsetAndEpoch start, bool snapshot_follows);

  // Each adds until the message is full or nothing is left.
  void AddSnapshot(MessageBuilder& message);
  void AddBookmark(MessageBuilder& message);
  void AddCommits(MessageBuilder& message);
  // Looking for the next commit starts a log read if the ring does not have it.
  bool HasNextCommit();

  const PublisherConfig& config_;
  CommittedState& state_;
  std::string owner_name_;
  bool has_reserve_;
  absl::Status failure_;
  Phase phase_ = Phase::kLocating;
  Need need_ = Need::kNothing;
  bool is_greeted_ = false;  // Hello has been sent or is in the preamble
  bool is_empty_;            // the subscriber has nothing yet
  bool filter_changed_;      // its state was built with a different filter
  Offset min_offset_;
  bool is_unconfirmed_;  // a linearizable start waits for the committed end
  bool asked_for_end_ = false;
  bool skips_empty_ = false;
  BookmarkDuty bookmark_;
  CommitReader commits_;
  std::vector<EncodedUpdate> preamble_;               // Hello, Reset: go out before anything else
  std::shared_ptr<const SubscriptionFilter> filter_;  // null: everything
  const CommittedTail* ring_ = nullptr;               // of `filter_`, once located
  std::unique_ptr<SnapshotReader> snapshot_;          // kSnapshot only
  // Set while a filtered stream reads the log. It is taken before the read is requested, so the
  // result reaches this image unless the read's size limit cuts it short.
  std::shared_ptr<const MetadataImage> image_before_read_;
};

}  // namespace kvorum::publish
