#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "kvorum/v1/stream.pb.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/metadata/acls/acls_image.h"
#include "server/metadata/acls/caller.h"
#include "server/publish/message_builder.h"
#include "server/publish/stream_cursor.h"
#include "server/publish/subscriber_sink.h"

namespace kvorum::publish {

using SubscriptionId = StrongInt<struct SubscriptionIdTag, uint64_t>;

// One subscriber: its sink with at most one delivery on the way, how long it is waited for, and how
// the stream ends. What the stream consists of is its cursor's. Owned by Subscriptions; publish
// loop only.
class Subscription {
 public:
  struct Terms {
    bool wants_leader = false;          // to be served by the leader only
    TimePoint ahead_deadline = kNever;  // for this node to apply as much as the subscriber has
    TimePoint linger_until{};           // a stale node does not end the stream before this time
  };

  // Who is judged by its rights, again whenever those change.
  struct Visitor {
    CallerPtr caller;
    v1::SubscribeRequest request;
    std::shared_ptr<const AclsImage> judged_by;  // null: not yet
  };

  Subscription(SubscriptionId id, SubscriberSink& sink, const Terms& terms, StreamCursor cursor)
      : id_(id), sink_(sink), terms_(terms), cursor_(std::move(cursor)) {}

  SubscriptionId id() const { return id_; }
  SubscriberSink& sink() { return sink_; }
  StreamCursor& cursor() { return cursor_; }
  const StreamCursor& cursor() const { return cursor_; }
  bool wants_leader() const { return terms_.wants_leader; }
  TimePoint linger_until() const { return terms_.linger_until; }
  void SetVisitor(std::unique_ptr<Visitor> visitor) { visitor_ = std::move(visitor); }
  Visitor* visitor() { return visitor_.get(); }  // null: nobody is judged

  StreamCursor::Permission Fill(MessageBuilder& message);
  bool is_left_behind(TimePoint now) const {
    return now >= terms_.ahead_deadline && cursor_.is_locating();
  }

  // Whether the next delivery may go out: the last one was taken.
  bool is_ready() const { return is_ready_; }
  // Who has not taken the delivery at `deadline` is stalled. REQUIRES: is_ready().
  void Deliver(const Delivery& delivery, TimePoint deadline);
  void OnTaken();
  void GiveUntil(TimePoint deadline) { stall_deadline_ = deadline; }  // more time for it
  bool is_stalled(TimePoint now) const { return now >= stall_deadline_; }

  // The stream closes with `status` when all that the cursor still has to say was taken; OK: it
  // says GoAway.
  void EndWith(absl::Status status) { end_ = std::move(status); }
  const std::optional<absl::Status>& end() const { return end_; }
  bool is_over() const { return end_.has_value() && is_ready_ && cursor_.is_done(); }

 private:
  SubscriptionId id_;
  SubscriberSink& sink_;
  Terms terms_;
  bool is_ready_ = true;
  TimePoint stall_deadline_ = kNever;
  StreamCursor cursor_;
  std::optional<absl::Status> end_;
  std::unique_ptr<Visitor> visitor_;
};

}  // namespace kvorum::publish
