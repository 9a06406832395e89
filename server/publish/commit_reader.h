#pragma once

#include <cstddef>
#include <deque>
#include <utility>

#include "server/base/ids.h"
#include "server/publish/committed_tail.h"
#include "server/publish/message_builder.h"

namespace kvorum::publish {

// Iterates over the commits after a position, in parts that fit into messages. It takes commits
// read from the log first, and then those in a ring. Owned by StreamCursor; publish loop only.
class CommitReader {
 public:
  explicit CommitReader(OffsetAndEpoch position) : position_(position) {}

  // Returns the position below which everything has been added to messages.
  OffsetAndEpoch position() const { return position_; }
  // Returns true if no commit is buffered, so that the position alone describes this reader.
  bool is_between_commits() const { return current_ == nullptr && backlog_.empty(); }
  bool is_inside_commit() const { return next_part_ > 0; }

  void MoveTo(OffsetAndEpoch position) { position_ = position; }
  // Appends the next commit that was read from the log.
  void AddFromLog(TailEntryPtr entry) {
    backlog_bytes_ += entry->bytes;
    backlog_.push_back(std::move(entry));
  }
  // Returns the size of the commits from the log that this reader keeps alive.
  size_t buffered_bytes() const { return backlog_bytes_ + current_bytes_; }
  // Returns the commit of a filter's ring that this reader keeps alive, or null.
  TailEntryPtr shared_commit() const { return is_current_filtered_ ? current_ : nullptr; }

  enum class Next {
    kCommit,   // a commit can be added
    kNone,     // no commit is available yet
    kNotHere,  // no entry of `ring` starts at the position
  };
  Next FindNext(const CommittedTail& ring, bool is_filtered);

  // Adds the next part, or returns false if it does not fit. REQUIRES: FindNext returned kCommit.
  bool AddPart(MessageBuilder& message);

 private:
  OffsetAndEpoch position_;
  std::deque<TailEntryPtr> backlog_;  // bounded by one read
  TailEntryPtr current_;              // the next commit; partly added if next_part_ > 0
  size_t next_part_ = 0;
  size_t backlog_bytes_ = 0;
  size_t current_bytes_ = 0;
  bool is_current_filtered_ = false;
};

}  // namespace kvorum::publish
