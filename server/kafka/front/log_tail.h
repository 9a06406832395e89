#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <string>

#include "server/base/ids.h"
#include "server/publish/committed_update.h"

namespace kvorum::kafka {

// The newest committed batches. Each is translated to Kafka's format when the first broker reads
// it, so a controller that replays its log translates none. Owned by FetchServer.
class LogTail {
 public:
  static constexpr size_t kMaxBytes = size_t{8} << 20;
  // Bounds the time for which one read occupies the loop.
  static constexpr size_t kMaxTranslatedBytes = size_t{1} << 20;

  // Consecutive batches.
  struct Range {
    std::string bytes;
    Offset end;
  };

  // Adds the next batch. If it does not follow the last one, the older batches are dropped.
  void Append(const publish::CommittedUpdate& update);
  void Clear();

  // Returns at least one batch from `from` on, and more up to `max_bytes`. Returns nullopt unless a
  // batch here begins at that offset and the batch before it had that epoch.
  std::optional<Range> Read(OffsetAndEpoch from, size_t max_bytes);

 private:
  struct Batch {
    publish::CommittedUpdate update;  // loses its payload in the translation
    std::string bytes;                // empty before the translation

    size_t memory_bytes() const;
  };

  void Translate(Batch& batch);
  void Trim();

  // The first batch serves only as the position at which the second begins.
  std::deque<Batch> batches_;
  size_t bytes_ = 0;
};

}  // namespace kvorum::kafka
