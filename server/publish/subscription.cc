#include "server/publish/subscription.h"

#include <utility>

#include "server/base/check.h"
#include "server/base/status_macros.h"

namespace kvorum::publish {

StreamCursor::Need Subscription::Fill(MessageBuilder& message) {
  const StreamCursor::Need need = cursor_.Fill(message);
  if (!cursor_.is_locating() && std::exchange(terms_.ahead_deadline, kNever) != kNever) {
    slot_.Resize({.count = 1, .bytes = request_bytes_});
  }
  return need;
}

absl::Status Subscription::Admit(Budget& slots, Budget& buffers, SharedCharges& shared,
                                 size_t request_bytes, size_t filter_bytes) {
  request_bytes_ = request_bytes;
  shared_charges_ = &shared;
  KVORUM_ASSIGN_OR_RETURN(
      slot_, slots.Acquire(owner(), {.count = 1, .bytes = request_bytes + filter_bytes}));
  KVORUM_ASSIGN_OR_RETURN(buffer_, buffers.Acquire(owner(), {}));
  return absl::OkStatus();
}

bool Subscription::ReserveBuffer(size_t bytes) {
  return holds_buffer() || buffer_.TryResize({.bytes = bytes}).ok();
}

void Subscription::ChargeBuffer(size_t message_bytes) {
  message_bytes_ = message_bytes;
  const size_t bytes = message_bytes + cursor_.BufferedBytes();
  if (bytes != buffer_.amount().bytes) {
    buffer_.Resize({.bytes = bytes});
  }
  if (const TailEntryPtr commit = cursor_.shared_commit(); commit.get() != shared_commit_.get()) {
    shared_commit_ =
        commit == nullptr ? nullptr : shared_charges_->Hold(commit, commit->bytes, owner());
  }
}

void Subscription::ChargeMessage(const Delivery& message) {
  constexpr size_t kMinSharedBytes = 1024;  // smaller pieces are not worth a look-up
  size_t own_bytes = 0;
  for (const SharedBytes& piece : message) {
    if (piece->size() < kMinSharedBytes) {
      own_bytes += piece->size();
    } else {
      shared_pieces_.push_back(shared_charges_->Hold(piece, piece->size(), owner()));
    }
  }
  ChargeBuffer(own_bytes);
}

void Subscription::Abandon(TimePoint now) {
  cursor_.Abandon(now);
  ChargeBuffer(message_bytes_);
}

void Subscription::Deliver(const Delivery& delivery, TimePoint deadline) {
  is_ready_ = false;
  stall_deadline_ = deadline;
  sink_.Deliver(delivery);
}

void Subscription::OnTaken() {
  KVORUM_CHECK(!is_ready_, "subscription {} was ready already", id_);
  is_ready_ = true;
  stall_deadline_ = kNever;
  shared_pieces_.clear();
  ChargeBuffer(0);
}

}  // namespace kvorum::publish
