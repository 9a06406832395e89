#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/shared_counter.h"
#include "server/base/time.h"
#include "server/metadata/metadata_delta.h"
#include "server/metadata/metadata_image.h"
#include "server/node/disk_space_monitor.h"
#include "server/node/ports.h"
#include "server/raft/raft_core.h"
#include "storage/storage.h"

namespace kvorum {

inline constexpr int64_t kUsualRetentionBytes = 100 << 20;

struct SnapshotConfig {
  // A snapshot is due after this much log. 0 selects the size of the newest snapshot, but at least
  // `min_log_bytes`, so that the cost of a write does not grow with the metadata.
  int64_t max_log_bytes = 0;
  int64_t min_log_bytes = 20 << 20;
  Duration max_interval = std::chrono::hours(1);  // or after this long, if anything was applied
  // Limits the log and the snapshots. 0 selects kUsualRetentionBytes, but at least two snapshots.
  int64_t retention_bytes = 0;
  Duration retention_age = std::chrono::hours(7 * 24);
  size_t max_kept = 8;  // snapshots, whatever their size
  size_t chunk_bytes = 256 << 10;
  Duration retry_interval = std::chrono::seconds(10);  // after one that could not be written
};

// What Snapshots asks of the node.
class SnapshotOwner {
 public:
  virtual ~SnapshotOwner() = default;
  // Everything below the image's end now comes from it.
  virtual void OnImageLoaded(Now now, std::shared_ptr<const MetadataImage> image,
                             uint64_t chain_hash) = 0;
  virtual void OnStorageError(const absl::Status& status) = 0;
  // One could not be written; another is tried later.
  virtual void OnGivenUp(const absl::Status& status) = 0;
};

// The node's snapshots (KIP-630): makes them off the loop from immutable images, loads the one that
// raft installed or that the disk held at start, and says how much log is worth keeping. Every node
// makes its own; equal images give equal bytes. Owned by Node; loop thread only.
class Snapshots {
 public:
  using Done = std::function<void(absl::StatusOr<SnapshotManifest>)>;

  struct Ports {
    Storage& storage;
    NodeHost& host;
    const raft::RaftCore& core;
    SnapshotOwner& owner;
    StepRaft step_raft;
    DiskSpaceMonitor& disk;
  };

  // `recovered`: what the disk held at the start.
  Snapshots(const SnapshotConfig& config, Ports ports, const RecoveredState& recovered);

  // Reads the frozen snapshot into an image, then OnImageLoaded. A newer call replaces an older.
  void Load(const SnapshotManifest& manifest);
  bool is_loading() const { return loading_ != nullptr; }

  // Committed batches were applied, or the durable end moved: perhaps a snapshot is due.
  // `chain_hash`: of the log below the image's end.
  void OnApplied(int64_t log_bytes) { applied_bytes_ += log_bytes; }
  // Until the node `is_caught_up`, only a filling disk or damage is a reason for one.
  void MaybeMake(Now now, const std::shared_ptr<const MetadataImage>& image, uint64_t chain_hash,
                 bool is_caught_up);
  // One now, whatever the policy says; the newest if nothing was applied since.
  void Make(Now now, const std::shared_ptr<const MetadataImage>& image, uint64_t chain_hash,
            Done done);
  // It was found damaged (storage rule S4). The image is whole, so another is made as soon as
  // something is applied that this one does not hold; then it goes, whatever retention says. Until
  // then it can't be loaded either: a restart would stop with CORRUPT_LOG.
  void OnDamaged(const SnapshotId& id);
  // While the disk is low only the newest one and the log behind it are kept.
  void SetDiskLow(Now now, bool is_low);
  // Estimates the size of a snapshot of `image`, in constant time.
  int64_t ExpectedBytes(const MetadataImage& image) const;
  bool is_making() const { return is_making_; }
  // Returns the bytes that the running snapshot has written, or 0 if none is running.
  int64_t written_bytes() const { return is_making_ ? written_bytes_.value() : 0; }
  // The node stops: who waits for one is told so.
  void FailWaiting(const absl::Status& status);
  TimePoint NextDeadline() const;

 private:
  struct Loading;

  void ReadNextChunk(const std::shared_ptr<Loading>& loading);
  void OnChunk(Now now, const std::shared_ptr<Loading>& loading, absl::StatusOr<std::string> chunk);
  void FinishLoading(Now now, const std::shared_ptr<Loading>& loading);

  void Start(Now now, const std::shared_ptr<const MetadataImage>& image, uint64_t chain_hash);
  void OnMade(Now now, int64_t applied_bytes, absl::StatusOr<SnapshotManifest> made);
  TimePoint DueAt() const;
  int64_t DueBytes() const;
  // Returns the space that a snapshot of `image` would free by replacing the newest one and its
  // log.
  int64_t FreedBytes(const MetadataImage& image) const;
  void MoveLogStart(Now now);
  // Index of the oldest one that stays; sets lease_end_.
  size_t FirstKept(Now now, const std::vector<SnapshotManifest>& snapshots);
  int64_t LogBytesSince(Offset offset) const;
  Offset newest_end() const;
  bool is_newest_damaged() const;

  SnapshotConfig config_;
  Ports ports_;

  std::shared_ptr<Loading> loading_;
  bool is_making_ = false;
  bool is_held_up_ = false;  // due, but the own disk is behind what is applied: its writes decide
  SharedCounter written_bytes_;  // by the running snapshot
  int64_t making_estimate_ = 0;  // EstimateBytes of the running snapshot's image
  int64_t uncounted_bytes_ = 0;  // the part of the newest snapshot that EstimateBytes missed
  std::vector<Done> waiting_;
  // The image that `waiting_` asked for, until this node's own disk has synced its end.
  struct Unsynced {
    std::shared_ptr<const MetadataImage> image;
    uint64_t chain_hash = 0;
  };
  std::optional<Unsynced> unsynced_;
  int64_t applied_bytes_ = 0;   // of log batches, since the start of the process
  int64_t snapshot_bytes_ = 0;  // of those, contained in the newest snapshot
  // Of those, below each snapshot; of what was there before, below zero.
  std::map<Offset, int64_t> bytes_below_;
  TimePoint last_made_ = kNever;       // kNever: nothing was applied yet
  std::optional<TimePoint> retry_at_;  // the last one was given up
  bool is_disk_low_ = false;
  std::optional<Offset> damaged_end_;  // of the newest snapshot that was found damaged
  // Something that retention wants to remove is copied by a replica, until then if it stops.
  TimePoint lease_end_ = kNever;
};

}  // namespace kvorum
