#include "server/kafka/front/log_tail.h"

#include <algorithm>

#include "server/kafka/view/log_view.h"

namespace kvorum::kafka {

void LogTail::Append(const publish::CommittedUpdate& update) {
  if (!batches_.empty() && batches_.back().end.offset != update.from) {
    Clear();
  }
  batches_.push_back({{update.to, update.epoch}, batches_.empty() ? "" : ToKafkaBatch(update)});
  bytes_ += batches_.back().bytes.size();
  while (bytes_ > kMaxBytes && batches_.size() > 2) {
    batches_.pop_front();
    bytes_ -= batches_.front().bytes.size();
    batches_.front().bytes = std::string();
  }
}

void LogTail::Clear() {
  batches_.clear();
  bytes_ = 0;
}

std::optional<LogTail::Range> LogTail::Read(OffsetAndEpoch from, size_t max_bytes) const {
  auto batch =
      std::lower_bound(batches_.begin(), batches_.end(), from.offset,
                       [](const Batch& one, Offset offset) { return one.end.offset < offset; });
  if (batch == batches_.end() || batch->end != from || ++batch == batches_.end()) {
    return std::nullopt;
  }
  Range range;
  do {
    range.bytes += batch->bytes;
    range.end = batch->end.offset;
  } while (++batch != batches_.end() && range.bytes.size() + batch->bytes.size() <= max_bytes);
  return range;
}

}  // namespace kvorum::kafka
