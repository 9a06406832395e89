#include "server/publish/shared_messages.h"

namespace kvorum::publish {
namespace {

// Enough for a message with and without a bookmark, and for a few lagging subscribers.
constexpr size_t kMaxSharedMessages = 4;

}  // namespace

const SharedMessages::Message* SharedMessages::Find(const PlainPlace& place) const {
  for (const Message& message : messages_) {
    const bool is_bookmark_only = message.from == message.to;
    if (message.from == place.position && message.has_bookmark == place.bookmark.is_due() &&
        (!is_bookmark_only || place.bookmark.is_overdue())) {
      return &message;
    }
  }
  return nullptr;
}

void SharedMessages::Add(const PlainPlace& place, OffsetAndEpoch to, const Delivery& delivery) {
  if (messages_.size() < kMaxSharedMessages) {
    messages_.push_back({place.position, to, place.bookmark.is_due(), delivery});
  }
}

}  // namespace kvorum::publish
