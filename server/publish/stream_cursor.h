#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kvorum/v1/stream.pb.h"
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

// One subscriber's place in the committed metadata, and so what its next message is made of: Hello,
// then a snapshot or the commits after what it has. Knows nothing of who takes the messages, nor
// when. Owned by Subscription; publish loop only.
class StreamCursor {
 public:
  // `filter` null: everything.
  StreamCursor(const PublisherConfig& config, CommittedState& state, const ResumeState& has,
               std::shared_ptr<const SubscriptionFilter> filter);

  // What the cursor waits for once a message is made, and somebody has to ask the log for.
  enum class Permission {
    kNothing,
    kLog,           // OnLogRead, or OnDiscarded: commits from position() on
    kCommittedEnd,  // OnCommittedEndTold: whether position() is beyond it
  };
  // Puts what comes next into `message`, until that is full or there is no more for now.
  Permission Fill(MessageBuilder& message);

  // Another filter than it was made with, after all. REQUIRES: is_locating().
  void SetFilter(std::shared_ptr<const SubscriptionFilter> filter, bool filter_changed) {
    filter_ = std::move(filter);
    filter_changed_ = filter_changed;
  }
  uint64_t filter_id() const { return SubscriptionFilter::IdOf(filter_.get()); }

  void OnLogRead(const std::vector<CommittedUpdate>& updates);
  void OnDiscarded(std::string why);
  void OnCommittedEndTold() { asked_for_end_ = false; }
  void OnBookmarkTick() { bookmark_.OnTick(); }

  // Everything below has been put into messages.
  OffsetAndEpoch position() const { return commits_.position(); }
  bool is_locating() const { return phase_ == Phase::kLocating; }
  bool is_reading_log() const { return phase_ == Phase::kReadingLog; }
  // Reads commits and has more of them before it than is allowed.
  bool is_too_far_behind() const;

  // Set if whoever stands there gets the same message next.
  std::optional<PlainPlace> plain_place() const;
  // The message made for others at the same place was taken for this subscriber.
  void SkipTo(OffsetAndEpoch position);

  // `last` follows what is owed of Hello and Reset; after it the cursor is done.
  void FinishWith(const EncodedUpdate& last);
  // Lets go of everything, before the cursor goes too: done at once.
  void Abandon(TimePoint now);
  bool is_done() const { return phase_ == Phase::kDone && preamble_.empty(); }

 private:
  enum class Phase {
    kLocating,    // waits until this node has applied as much as the subscriber
    kSnapshot,    // chunks of one immutable image
    kReadingLog,  // waits for batches that are older than the ring
    kTail,        // commits, from the log and then the ring (its own, with a filter)
    kDone,        // but for the preamble
  };

  // Finds where the subscriber stands in this node's log, once the node has applied that far.
  void Locate();
  bool AcquireRing();
  // Begins with Hello for who has had none. Without an image at hand, the subscriber is located
  // anew when one comes.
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
  Phase phase_ = Phase::kLocating;
  Permission need_ = Permission::kNothing;
  bool is_greeted_ = false;  // Hello is out or in the preamble
  bool is_empty_;            // the subscriber has nothing yet
  bool filter_changed_;      // what it has was made with another one
  bool asked_for_end_ = false;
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
