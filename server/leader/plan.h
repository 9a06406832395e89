#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/commands/partitions/partition_moves.h"
#include "server/commands/requests/request_index.h"
#include "server/leader/log_appender.h"
#include "server/leader/recent_changes.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::controller {

// Holds the committed image and the planned image, which includes all appended records. Records
// enter the planned image and the log only through this class. The process aborts if a committed
// image differs from the one planned for its offset. Owned by ActiveController; loop thread only.
// Deterministic.
class Plan {
 public:
  using ImagePtr = std::shared_ptr<const MetadataImage>;
  // Computes one step of about `max_changes` partition changes, starting at `from`. `image`
  // includes the earlier steps.
  using DecideStep =
      std::function<SweepStep(const MetadataImage& image, const PartitionKey& from, size_t)>;

  // An idle record is due after `max_idle_interval` without a record. Zero disables idle records.
  Plan(LogAppender& log, size_t max_recent_changes, Duration max_idle_interval,
       uint64_t generation = 0)
      : log_(log),
        max_idle_interval_(max_idle_interval),
        generation_(generation),
        changes_(max_recent_changes) {}

  // Starts from `committed`, which must hold all records before `epoch`.
  void Start(Now now, Epoch epoch, ImagePtr committed);
  void Stop();
  bool is_started() const { return latest_ != nullptr; }

  // Returns true once a hand-back's final record is planned. All later records are dropped.
  bool has_ended() const { return is_started() && latest_->kafka().IsHandedBack(generation_); }

  const LogAppender& log() const { return log_; }
  Epoch epoch() const { return epoch_; }  // of the current or last start
  // Null while stopped.
  const ImagePtr& latest() const { return latest_; }
  const ImagePtr& committed() const { return committed_; }
  Offset committed_end() const { return committed_end_; }
  // Returns the offsets at which entities were last written.
  const RecentChanges& changes() const { return changes_; }
  // Returns the index of latest()->requests().
  const RequestIndex& request_index() const { return request_index_; }

  // Appends the records as one batch. REQUIRES: they fit into one.
  void AppendBatch(Now now, std::vector<v1::MetadataRecord> records);
  // Appends the records, splitting them into several batches if needed unless `is_atomic` is set.
  void AppendRecords(Now now, std::vector<v1::MetadataRecord> records, bool is_atomic);
  void AppendIfAny(Now now, std::vector<v1::MetadataRecord> records);
  // Appends any number of records in full batches, without holding all of them in memory.
  void AppendSteps(Now now, const DecideStep& decide);
  // Like AppendSteps, but starts at `from` and stops once it has appended `max_records`. Returns
  // where to continue, or nullopt after the last step.
  std::optional<PartitionKey> AppendSomeSteps(Now now, const DecideStep& decide,
                                              const PartitionKey& from, size_t max_records);

  // Records that are in the plan but not yet in the log. Pass it to Append before any
  // other record is appended, and before the turn ends.
  struct OpenBatch {
    std::string payload;
    size_t count = 0;
    size_t kafka_bytes = 0;
  };

  // Adds `records`, which must fit into one batch, to the plan and to `batch`. Appends `batch`
  // first if it cannot hold them. `known_kafka_bytes` saves measuring the records again.
  void Extend(Now now, std::vector<v1::MetadataRecord> records, OpenBatch& batch,
              std::optional<size_t> known_kafka_bytes = std::nullopt);
  void Append(Now now, OpenBatch batch);

  // Releases committed() until OnCommitted.
  void ReleaseCommitted() { committed_.reset(); }
  // REQUIRES: is_started().
  void OnCommitted(ImagePtr committed);

  // Returns when the next idle record is due. It keeps the committed end moving without writes.
  TimePoint next_idle_record() const { return next_idle_record_; }

 private:
  void ScheduleIdleRecord(Now now);

  LogAppender& log_;
  const Duration max_idle_interval_;
  const uint64_t generation_;
  Epoch epoch_;
  ImagePtr latest_;
  ImagePtr committed_;
  Offset committed_end_;
  RecentChanges changes_;
  RequestIndex request_index_;
  // The state hash planned at the end of each batch that is not committed.
  std::deque<std::pair<Offset, uint64_t>> planned_hashes_;
  TimePoint next_idle_record_ = kNever;
};

}  // namespace kvorum::controller
