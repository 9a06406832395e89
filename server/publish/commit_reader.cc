#include "server/publish/commit_reader.h"

#include <utility>

#include "server/base/check.h"

namespace kvorum::publish {

CommitReader::Next CommitReader::FindNext(const CommittedTail& ring, bool is_filtered) {
  if (current_ != nullptr) {
    return Next::kCommit;
  }
  if (!backlog_.empty()) {
    current_ = std::move(backlog_.front());
    backlog_.pop_front();
    current_bytes_ = current_->bytes;
    backlog_bytes_ -= current_bytes_;
    return Next::kCommit;
  }
  if (position_ == ring.end()) {
    return Next::kNone;
  }
  switch (ring.Locate(position_)) {
    case CommittedTail::Place::kFound:
      current_ = ring.EntryAt(position_.offset);
      is_current_filtered_ = is_filtered;
      return Next::kCommit;
    case CommittedTail::Place::kBelow:
      return Next::kNotHere;
    case CommittedTail::Place::kAbove:
      return Next::kNone;  // the log read is ahead of the ring, which will catch up
    case CommittedTail::Place::kDiverged:
      if (is_filtered) {
        return Next::kNotHere;  // inside an entry that spans several batches
      }
      break;
  }
  KVORUM_CHECK(false, "a stream at {} left the log that ends at {}", position_, ring.end());
}

bool CommitReader::AddPart(MessageBuilder& message) {
  if (!message.AddIfItFits(current_->parts()[next_part_])) {
    return false;
  }
  if (++next_part_ == current_->parts().size()) {
    position_ = {current_->to, current_->epoch};
    current_.reset();
    current_bytes_ = 0;
    is_current_filtered_ = false;
    next_part_ = 0;
  }
  return true;
}

}  // namespace kvorum::publish
