#pragma once

#include <cstddef>
#include <deque>
#include <utility>

#include "server/base/ids.h"
#include "server/publish/committed_tail.h"
#include "server/publish/message_builder.h"

namespace kvorum::publish {

// The commits from a place on, one after the other, in the parts that messages take: first what was
// read from the log, then what a ring has. Owned by StreamCursor; publish loop only.
class CommitReader {
 public:
  explicit CommitReader(OffsetAndEpoch position) : position_(position) {}

  // Everything below has been put into messages.
  OffsetAndEpoch position() const { return position_; }
  // Whoever stands at the same position is at the same place, and not in the middle of a commit.
  bool is_between_commits() const { return current_ == nullptr && backlog_.empty(); }
  bool is_inside_commit() const { return next_part_ > 0; }

  void MoveTo(OffsetAndEpoch position) { position_ = position; }
  // What follows the position, out of the log.
  void AddFromLog(TailEntryPtr entry) { backlog_.push_back(std::move(entry)); }

  enum class Next {
    kCommit,   // can be added
    kNone,     // yet
    kNotHere,  // no entry of `ring` starts at the position
  };
  Next FindNext(const CommittedTail& ring, bool is_filtered);

  // Adds the next part; false if it must wait for another message. REQUIRES: FindNext said kCommit.
  bool AddPart(MessageBuilder& message);

 private:
  OffsetAndEpoch position_;
  std::deque<TailEntryPtr> backlog_;  // bounded by one read
  TailEntryPtr current_;              // the next commit; partly added if next_part_ > 0
  size_t next_part_ = 0;
};

}  // namespace kvorum::publish
