#include "server/publish/subscription.h"

#include "server/base/check.h"

namespace kvorum::publish {

StreamCursor::Need Subscription::Fill(MessageBuilder& message) {
  const StreamCursor::Need need = cursor_.Fill(message);
  if (!cursor_.is_locating()) {
    terms_.ahead_deadline = kNever;
  }
  return need;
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
}

}  // namespace kvorum::publish
