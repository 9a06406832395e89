#include "server/kafka/front/log_tail.h"

#include <algorithm>

#include "server/kafka/view/log_view.h"

namespace kvorum::kafka {

size_t LogTail::Batch::memory_bytes() const {
  return sizeof(Batch) + bytes.size() + (update.payload == nullptr ? 0 : update.payload->size());
}

void LogTail::Append(const publish::CommittedUpdate& update) {
  if (!batches_.empty() && batches_.back().update.to != update.from) {
    Clear();
  }
  batches_.push_back({update, {}});
  bytes_ += batches_.back().memory_bytes();
  Trim();
}

void LogTail::Clear() {
  batches_.clear();
  bytes_ = 0;
}

void LogTail::Translate(Batch& batch) {
  bytes_ -= batch.memory_bytes();
  batch.bytes = ToKafkaBatch(batch.update);
  batch.update.payload = nullptr;
  bytes_ += batch.memory_bytes();
}

void LogTail::Trim() {
  while (bytes_ > kMaxBytes && batches_.size() > 2) {
    bytes_ -= batches_.front().memory_bytes();
    batches_.pop_front();
  }
}

std::optional<LogTail::Range> LogTail::Read(OffsetAndEpoch from, size_t max_bytes) {
  auto batch =
      std::lower_bound(batches_.begin(), batches_.end(), from.offset,
                       [](const Batch& one, Offset offset) { return one.update.to < offset; });
  if (batch == batches_.end() || batch->update.to != from.offset ||
      batch->update.epoch != from.epoch || ++batch == batches_.end()) {
    return std::nullopt;
  }
  Range range;
  for (size_t translated = 0; batch != batches_.end() && translated < kMaxTranslatedBytes;
       ++batch) {
    if (batch->bytes.empty()) {
      Translate(*batch);
      translated += batch->bytes.size();
    }
    if (!range.bytes.empty() && range.bytes.size() + batch->bytes.size() > max_bytes) {
      break;
    }
    range.bytes += batch->bytes;
    range.end = batch->update.to;
  }
  Trim();
  return range;
}

}  // namespace kvorum::kafka
