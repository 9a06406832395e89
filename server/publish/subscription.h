#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "server/base/budget.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/publish/message_builder.h"
#include "server/publish/shared_charges.h"
#include "server/publish/stream_access.h"
#include "server/publish/stream_cursor.h"
#include "server/publish/subscriber_sink.h"

namespace kvorum::publish {

using SubscriptionId = StrongInt<struct SubscriptionIdTag, uint64_t>;

// One subscriber's sink, timeouts, leases and final status. At most one delivery is in flight. The
// cursor provides the content. Owned by Subscriptions; publish loop only.
class Subscription {
 public:
  struct Terms {
    bool wants_leader = false;            // only the leader may serve this stream
    TimePoint ahead_deadline = kNever;    // for this node to catch up with the subscriber
    TimePoint linger_until{};             // a stale node does not end the stream before this time
    std::string name;                     // for the web UI
    TimePoint confirm_deadline = kNever;  // for a linearizable start
  };

  Subscription(SubscriptionId id, SubscriberSink& sink, const Terms& terms, StreamCursor cursor)
      : id_(id), sink_(sink), terms_(terms), cursor_(std::move(cursor)) {}

  SubscriptionId id() const { return id_; }
  SubscriberSink& sink() { return sink_; }
  StreamCursor& cursor() { return cursor_; }
  const StreamCursor& cursor() const { return cursor_; }
  const std::string& name() const { return terms_.name; }
  bool wants_leader() const { return terms_.wants_leader; }
  TimePoint linger_until() const { return terms_.linger_until; }
  BudgetOwner owner() const { return cursor_.owner(); }
  void SetAccess(std::unique_ptr<StreamAccess> given) { access_ = std::move(given); }
  StreamAccess* access() { return access_.get(); }  // null if authorization is off

  // Takes a place in `slots` and an empty lease of `buffers`, or returns CLASS_SHED. The bytes of
  // the filter are charged until the stream starts, when its ring takes them over.
  absl::Status Admit(Budget& slots, Budget& buffers, SharedCharges& shared, size_t request_bytes,
                     size_t filter_bytes);
  // Returns true if the stream may build a message of up to `bytes`. A stream that still holds
  // memory may always continue, because it could not free that memory otherwise.
  bool ReserveBuffer(size_t bytes);
  bool holds_buffer() const { return buffer_.amount().bytes > 0 || shared_commit_ != nullptr; }
  // Sets the charge to `message_bytes` in flight plus the cursor's memory.
  void ChargeBuffer(size_t message_bytes);
  // Like ChargeBuffer, but a large piece of `message` is charged once for all streams that send it.
  void ChargeMessage(const Delivery& message);

  StreamCursor::Need Fill(MessageBuilder& message);
  bool is_unconfirmed(TimePoint now) const {
    return now >= terms_.confirm_deadline && cursor_.is_confirming_start();
  }
  bool is_left_behind(TimePoint now) const {
    return now >= terms_.ahead_deadline && cursor_.is_locating();
  }

  // Returns true if the previous delivery was accepted, so that the next can be sent.
  bool is_ready() const { return is_ready_; }
  // Sends `delivery`. The stream is stalled unless it is accepted by `deadline`. REQUIRES:
  // is_ready().
  void Deliver(const Delivery& delivery, TimePoint deadline);
  void OnTaken();
  // Releases everything except the delivery in flight. The cursor sends nothing more.
  void Abandon(TimePoint now);
  void GiveUntil(TimePoint deadline) { stall_deadline_ = deadline; }
  bool is_stalled(TimePoint now) const { return now >= stall_deadline_; }

  // Closes the stream with `status` after the cursor's remaining updates are accepted. With OK, the
  // last update is GoAway.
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
  std::unique_ptr<StreamAccess> access_;
  Budget::Lease slot_;
  size_t request_bytes_ = 0;
  Budget::Lease buffer_;
  size_t message_bytes_ = 0;  // the charged part of the delivery in flight
  SharedCharges* shared_charges_ = nullptr;
  std::vector<SharedCharges::Share> shared_pieces_;  // of the delivery in flight
  SharedCharges::Share shared_commit_;
};

}  // namespace kvorum::publish
