#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/controller/log_appender.h"
#include "server/controller/recent_changes.h"
#include "server/metadata/metadata_image.h"
#include "server/metadata/topics/partition_moves.h"

namespace kvorum::controller {

// The image as it will be once everything appended is committed, beside the committed one. The only
// way of decided records into it and into the log. When an offset commits, the image planned for it
// must be the committed one, or the process ends. Owned by ActiveController; loop thread only.
// Deterministic.
class Plan {
 public:
  using ImagePtr = std::shared_ptr<const MetadataImage>;
  // What a step decides on `image`, which holds the steps before it: changes of about `max_changes`
  // partitions, from `from` on.
  using DecideStep =
      std::function<SweepStep(const MetadataImage& image, const PartitionKey& from, size_t)>;

  // `max_idle_interval`: after so long without a record another is due; zero: never.
  Plan(LogAppender& log, size_t max_recent_changes, Duration max_idle_interval)
      : log_(log), max_idle_interval_(max_idle_interval), changes_(max_recent_changes) {}

  // From `committed` on, which holds everything before `epoch`.
  void Start(Now now, Epoch epoch, ImagePtr committed);
  void Stop();
  bool is_started() const { return latest_ != nullptr; }

  const LogAppender& log() const { return log_; }
  Epoch epoch() const { return epoch_; }  // of the present or last start
  // Null while stopped.
  const ImagePtr& latest() const { return latest_; }
  const ImagePtr& committed() const { return committed_; }
  Offset committed_end() const { return committed_end_; }
  // When what was last written to.
  const RecentChanges& changes() const { return changes_; }

  // One batch. REQUIRES: the records fit one.
  void AppendBatch(Now now, std::vector<v1::MetadataRecord> records);
  // Cuts what does not fit one batch, unless it must be atomic.
  void AppendRecords(Now now, std::vector<v1::MetadataRecord> records, bool is_atomic);
  void AppendIfAny(Now now, std::vector<v1::MetadataRecord> records);
  // Appends what may be very many records, in full batches, without ever holding all of them.
  void AppendSteps(Now now, const DecideStep& decide);

  // Lets go of committed() until OnCommitted.
  void ReleaseCommitted() { committed_.reset(); }
  // REQUIRES: is_started().
  void OnCommitted(ImagePtr committed);

  // When the log is to grow again if nobody writes, so that the committed end keeps moving.
  TimePoint next_idle_record() const { return next_idle_record_; }

 private:
  // What is in the plan already and not yet in the log: within one call only.
  struct OpenBatch {
    std::string payload;
    size_t count = 0;
  };

  // Takes records that fit one batch into the plan and into `batch`, which is appended before if it
  // has no room.
  void Extend(Now now, std::vector<v1::MetadataRecord> records, OpenBatch& batch);
  void Append(Now now, OpenBatch batch);
  void ScheduleIdleRecord(Now now);

  LogAppender& log_;
  const Duration max_idle_interval_;
  Epoch epoch_;
  ImagePtr latest_;
  ImagePtr committed_;
  Offset committed_end_;
  RecentChanges changes_;
  // The state hash planned at the end of each batch that is not committed.
  std::deque<std::pair<Offset, uint64_t>> planned_hashes_;
  TimePoint next_idle_record_ = kNever;
};

}  // namespace kvorum::controller
