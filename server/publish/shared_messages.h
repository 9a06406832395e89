#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "server/base/ids.h"
#include "server/publish/bookmark_duty.h"
#include "server/publish/subscriber_sink.h"

namespace kvorum::publish {

// The subscriber state that fully determines the next message of an unfiltered stream.
struct PlainPlace {
  OffsetAndEpoch position;
  BookmarkDuty bookmark;
};

// Caches the messages built since the last commit or leader change. Most subscribers are at the
// same position, so they can share one message. Owned by UpdatePublisher; publish loop only.
class SharedMessages {
 public:
  struct Message {
    OffsetAndEpoch from;
    OffsetAndEpoch to;
    bool has_bookmark = false;
    Delivery delivery;
  };

  // Returns the message for a subscriber at `place`, or null. It is valid until the next call.
  const Message* Find(const PlainPlace& place) const;
  // Caches `delivery`, which advances a subscriber from `place` to `to`.
  void Add(const PlainPlace& place, OffsetAndEpoch to, const Delivery& delivery);
  // Call it after a commit, and after a leader change because bookmarks name the leader.
  void Clear() { messages_.clear(); }

 private:
  std::vector<Message> messages_;
};

}  // namespace kvorum::publish
