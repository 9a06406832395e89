#include "server/node/snapshots.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/record_codec.h"
#include "server/metadata/tenants/tenant.h"
#include "storage/snapshot_rules.h"

namespace kvorum {
namespace {

// A tenant's sizes include overheads for memory, of which a snapshot needs only a part.
int64_t EstimateTenantBytes(const TenantsImage& image) {
  constexpr int64_t kUnusedPerKey = 96;
  constexpr int64_t kUnusedPerChange = 64;
  constexpr int64_t kBytesPerLease = 16;
  int64_t bytes = static_cast<int64_t>(image.lease_count) * kBytesPerLease;
  for (const auto& [id, tenant] : image.by_id) {
    const tenants::Keyspace& keyspace = tenant->keyspace;
    bytes += keyspace.bytes() - static_cast<int64_t>(keyspace.keys().size()) * kUnusedPerKey +
             keyspace.history_bytes() -
             static_cast<int64_t>(keyspace.changes().size()) * kUnusedPerChange;
  }
  return bytes;
}

// Estimates the encoded size of the kinds of metadata that can be large.
int64_t EstimateBytes(const MetadataImage& image) {
  constexpr int64_t kBytesPerRecord = 56;  // besides keys, values and stored responses
  const auto records =
      image.entries().total.count +
      static_cast<int64_t>(image.topics().partition_count + image.requests().count);
  return image.entries().total.bytes + static_cast<int64_t>(image.requests().bytes) +
         records * kBytesPerRecord + EstimateTenantBytes(image.tenants());
}

}  // namespace

struct Snapshots::Loading {
  explicit Loading(SnapshotManifest from)
      : manifest(std::move(from)), delta(*MetadataImage::Empty()) {}

  SnapshotManifest manifest;
  int64_t next_chunk = 0;
  MetadataDelta delta;
};

Snapshots::Snapshots(const SnapshotConfig& config, Ports ports, const RecoveredState& recovered)
    : config_(config), ports_(ports) {
  // What the newest one does not hold is applied, and counted, again.
  const Offset newest =
      recovered.snapshots.empty() ? Offset(0) : recovered.snapshots.back().id.offset;
  const auto behind_newest = recovered.log_bytes_from.find(newest);
  for (const auto& [offset, bytes] : recovered.log_bytes_from) {
    bytes_below_[offset] =
        (behind_newest == recovered.log_bytes_from.end() ? 0 : behind_newest->second) - bytes;
  }
}

// --- loading ---

void Snapshots::Load(const SnapshotManifest& manifest) {
  if (loading_ != nullptr && loading_->manifest.id == manifest.id) {
    return;
  }
  loading_ = std::make_shared<Loading>(manifest);
  ReadNextChunk(loading_);
}

void Snapshots::ReadNextChunk(const std::shared_ptr<Loading>& loading) {
  if (loading->next_chunk >= loading->manifest.chunk_count) {
    ports_.host.Post([this, loading](Now now) { FinishLoading(now, loading); });
    return;
  }
  ports_.storage.ReadSnapshotChunk(
      loading->manifest.id, loading->next_chunk,
      [this, loading](absl::StatusOr<std::string> chunk) {
        ports_.host.Post([this, loading, chunk = std::move(chunk)](Now now) mutable {
          OnChunk(now, loading, std::move(chunk));
        });
      });
}

void Snapshots::OnChunk(Now now, const std::shared_ptr<Loading>& loading,
                        absl::StatusOr<std::string> chunk) {
  bool is_replaced = loading != loading_;  // by a newer one
  KVORUM_MUTANT(R10, is_replaced = false);
  if (is_replaced) {
    return;
  }
  if (!chunk.ok()) {
    ports_.owner.OnStorageError(chunk.status());
    return;
  }
  const absl::Status status = VisitRecords(*chunk, [&loading](v1::MetadataRecord& record) {
    loading->delta.Replay(record, loading->manifest.id.offset - 1);
  });
  if (GetErrorReason(status) == ErrorReason::UNSUPPORTED_VERSION) {
    StopAtUnsupportedRecord(fmt::format("snapshot {} chunk {}: {}", loading->manifest.id,
                                        loading->next_chunk, status.ToString()));
  }
  if (!status.ok()) {
    ports_.owner.OnStorageError(MakeError(
        ErrorReason::CORRUPT_LOG, fmt::format("snapshot {} chunk {}: {}", loading->manifest.id,
                                              loading->next_chunk, status.ToString())));
    return;
  }
  ++loading->next_chunk;
  if (loading->next_chunk < loading->manifest.chunk_count) {
    ReadNextChunk(loading);
  } else {
    FinishLoading(now, loading);
  }
}

void Snapshots::FinishLoading(Now now, const std::shared_ptr<Loading>& loading) {
  if (loading != loading_) {
    return;
  }
  loading_.reset();
  const SnapshotManifest& manifest = loading->manifest;
  std::shared_ptr<const MetadataImage> image =
      loading->delta.Apply({manifest.id.offset, manifest.id.epoch, manifest.last_append_time_ms});
  if (image->StateHash() != manifest.state_hash) {
    ports_.owner.OnStorageError(MakeError(
        ErrorReason::CORRUPT_LOG,
        fmt::format(
            "snapshot {} loads with state hash {:016x}, but was created with state hash {:016x}",
            manifest.id, image->StateHash(), manifest.state_hash)));
    return;
  }
  last_made_ = now.now;
  snapshot_bytes_ = applied_bytes_;
  uncounted_bytes_ = std::max<int64_t>(0, manifest.size_bytes - EstimateBytes(*image));
  ports_.owner.OnImageLoaded(now, std::move(image), manifest.chain_hash);
}

// --- making ---

Offset Snapshots::newest_end() const {
  const auto& snapshots = ports_.core.snapshots();
  return snapshots.empty() ? Offset(0) : snapshots.back().id.offset;
}

TimePoint Snapshots::DueAt() const {
  const bool is_waiting =
      !is_making_ && !is_held_up_ && !is_loading() && applied_bytes_ > snapshot_bytes_;
  return is_waiting && last_made_ != kNever ? last_made_ + config_.max_interval : kNever;
}

int64_t Snapshots::DueBytes() const {
  if (config_.max_log_bytes > 0) {
    return config_.max_log_bytes;
  }
  const auto& snapshots = ports_.core.snapshots();
  return std::max(config_.min_log_bytes, snapshots.empty() ? 0 : snapshots.back().size_bytes);
}

int64_t Snapshots::ExpectedBytes(const MetadataImage& image) const {
  return is_loading() ? loading_->manifest.size_bytes : EstimateBytes(image) + uncounted_bytes_;
}

int64_t Snapshots::FreedBytes(const MetadataImage& image) const {
  const auto& snapshots = ports_.core.snapshots();
  const int64_t newest_bytes = snapshots.empty() ? 0 : snapshots.back().size_bytes;
  return newest_bytes + (applied_bytes_ - snapshot_bytes_) - ExpectedBytes(image);
}

TimePoint Snapshots::NextDeadline() const {
  const TimePoint due = retry_at_.has_value() && !is_making_ ? *retry_at_ : DueAt();
  return std::min(is_held_up_ ? kNever : due, lease_end_);
}

void Snapshots::MaybeMake(Now now, const std::shared_ptr<const MetadataImage>& image,
                          uint64_t chain_hash, bool is_caught_up) {
  if (const std::optional<Unsynced> asked = std::exchange(unsynced_, std::nullopt)) {
    for (Done& done : std::exchange(waiting_, {})) {
      Make(now, asked->image, asked->chain_hash, std::move(done));
    }
  }
  const int64_t bytes = applied_bytes_ - snapshot_bytes_;
  if (last_made_ == kNever && bytes > 0) {
    last_made_ = now.now;
  }
  if (now.now >= lease_end_) {
    MoveLogStart(now);
  }
  is_held_up_ = false;
  const bool is_due = retry_at_.has_value()
                          ? now.now >= *retry_at_
                          : bytes >= DueBytes() || (bytes > 0 && now.now >= DueAt());
  // A snapshot frees nothing while a replica is copying an older one.
  const bool frees_space = lease_end_ == kNever && ports_.disk.NeedsSnapshot(FreedBytes(*image));
  const bool is_urgent = !retry_at_.has_value() && (is_newest_damaged() || frees_space);
  // While the oldest can't go because it is copied, there is no room for another.
  const bool is_full = lease_end_ != kNever && !is_newest_damaged() &&
                       ports_.core.snapshots().size() >= config_.max_kept;
  if ((is_urgent || (is_due && is_caught_up)) && !is_making_ && !is_full &&
      !ports_.disk.is_awaiting_deletion() && ports_.disk.FitsSnapshot(ExpectedBytes(*image))) {
    Start(now, image, chain_hash);
  }
  is_held_up_ = is_due && !is_making_;
}

void Snapshots::OnDamaged(const SnapshotId& id) {
  damaged_end_ = std::max(damaged_end_.value_or(id.offset), id.offset);
  lease_end_ = TimePoint();  // look at once what can go
}

bool Snapshots::is_newest_damaged() const { return damaged_end_ >= newest_end(); }

void Snapshots::Make(Now now, const std::shared_ptr<const MetadataImage>& image,
                     uint64_t chain_hash, Done done) {
  const auto& snapshots = ports_.core.snapshots();
  if (!snapshots.empty() && snapshots.back().id.offset >= image->provenance().end_offset) {
    done(snapshots.back());
    return;
  }
  if (snapshots.size() + 1 >= kMaxFrozenSnapshots) {
    done(MakeError(ErrorReason::CLASS_SHED,
                   fmt::format("this controller keeps {} snapshots because a replica is copying "
                               "{}; try again when the copy has finished",
                               snapshots.size(), snapshots.front().id)));
    return;
  }
  if (!is_making_ && !ports_.disk.FitsSnapshot(ExpectedBytes(*image))) {
    const DiskSpace& space = ports_.disk.space();
    done(MakeError(ErrorReason::DISK_SPACE_LOW,
                   fmt::format("a snapshot needs about {} bytes of disk space, and {} are free; "
                               "free up space or enlarge the disk",
                               ExpectedBytes(*image) + space.needed_bytes, space.free_bytes)));
    return;
  }
  if (!is_making_) {
    Start(now, image, chain_hash);
  }
  if (is_making_) {
    waiting_.push_back(std::move(done));
  } else if (!is_loading() && image->provenance().end_offset > newest_end()) {
    unsynced_ = unsynced_.value_or(Unsynced{image, chain_hash});
    waiting_.push_back(std::move(done));
  } else {
    done(MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                   "this controller has not loaded the metadata yet; try again shortly"));
  }
}

void Snapshots::Start(Now now, const std::shared_ptr<const MetadataImage>& image,
                      uint64_t chain_hash) {
  const OffsetAndEpoch end = image->provenance().position();
  // A majority without this node may commit before its own disk has it: a snapshot above the log's
  // durable end could not be gone on from after a crash.
  if (is_loading() || end.offset <= newest_end() || end.offset > ports_.core.durable_end_offset()) {
    return;
  }
  is_making_ = true;
  making_estimate_ = EstimateBytes(*image);
  written_bytes_ = {};
  last_made_ = now.now;
  SnapshotManifest manifest = ports_.core.MakeManifest(end, chain_hash);
  manifest.last_append_time_ms = image->provenance().append_time_ms;
  manifest.state_hash = image->StateHash();
  KVORUM_MUTANT(R08, ports_.step_raft(now, raft::MoveLogStart{end.offset}));
  KVORUM_MUTANT(R09, manifest.id.offset = manifest.id.offset - 1);
  const auto chunker =
      std::make_shared<ImageChunker>(image, Audience::kControllers, config_.chunk_bytes);
  ports_.storage.WriteSnapshot(
      std::move(manifest),
      [chunker, written = written_bytes_] {
        std::optional<std::string> chunk = chunker->Next();
        if (chunk.has_value()) {
          written.Add(std::ssize(*chunk));
        }
        return chunk;
      },
      [this, bytes = applied_bytes_](absl::StatusOr<SnapshotManifest> made) {
        ports_.host.Post(
            [this, bytes, made = std::move(made)](Now later) { OnMade(later, bytes, made); });
      });
}

void Snapshots::OnMade(Now now, int64_t applied_bytes, absl::StatusOr<SnapshotManifest> made) {
  is_making_ = false;
  retry_at_.reset();
  bool is_given_up = IsGivenUp(made.status());
  KVORUM_MUTANT(FullDiskEndsAll, is_given_up = false);
  if (is_given_up) {
    retry_at_ = now.now + config_.retry_interval;
    ports_.owner.OnGivenUp(made.status());
    FailWaiting(made.status());
    return;
  }
  if (!made.ok()) {
    ports_.owner.OnStorageError(made.status());
    return;
  }
  snapshot_bytes_ = std::max(snapshot_bytes_, applied_bytes);
  uncounted_bytes_ = std::max<int64_t>(0, made->size_bytes - making_estimate_);
  ports_.disk.OnSnapshotMade(now.now, made->size_bytes);
  bytes_below_[made->id.offset] = applied_bytes;
  ports_.step_raft(now, raft::SnapshotTaken{*made});
  for (const Done& done : std::exchange(waiting_, {})) {
    done(made);
  }
  MoveLogStart(now);
}

void Snapshots::SetDiskLow(Now now, bool is_low) {
  is_disk_low_ = is_low;
  if (is_low) {
    MoveLogStart(now);
  }
}

void Snapshots::FailWaiting(const absl::Status& status) {
  for (const Done& done : std::exchange(waiting_, {})) {
    done(status);
  }
}

int64_t Snapshots::LogBytesSince(Offset offset) const {
  const auto it = bytes_below_.find(offset);
  return applied_bytes_ - (it == bytes_below_.end() ? 0 : it->second);
}

void Snapshots::MoveLogStart(Now now) {
  lease_end_ = kNever;
  const std::vector<SnapshotManifest>& snapshots = ports_.core.snapshots();
  if (snapshots.empty() || is_newest_damaged()) {
    return;  // those before it may be good
  }
  const size_t kept_from = FirstKept(now, snapshots);
  KVORUM_MUTANT(RetentionNever, return;);
  const Offset start = snapshots[kept_from].id.offset;
  // The log before a node's first snapshot stays until the second, unless the disk is low.
  if (kept_from == 0 && (!is_disk_low_ || start <= ports_.core.log_start_offset())) {
    return;
  }
  if (damaged_end_ < start) {
    damaged_end_.reset();
  }
  bytes_below_.erase(bytes_below_.begin(), bytes_below_.lower_bound(start));
  ports_.step_raft(now, raft::MoveLogStart{start});
}

size_t Snapshots::FirstKept(Now now, const std::vector<SnapshotManifest>& snapshots) {
  int64_t bytes = 0;
  for (const SnapshotManifest& snapshot : snapshots) {
    bytes += snapshot.size_bytes;
  }
  const int64_t oldest_ms =
      now.wall_ms -
      std::chrono::duration_cast<std::chrono::milliseconds>(config_.retention_age).count();
  std::optional<raft::SnapshotLease> lease = ports_.core.oldest_snapshot_lease(now.now);
  KVORUM_MUTANT(LeaseIgnored, lease.reset());
  size_t first = 0;
  // Raft rule S2: never without a snapshot, and the log begins where the oldest one ends.
  for (; snapshots.size() - first >= 2; ++first) {
    const SnapshotManifest& oldest = snapshots[first];
    const int64_t log_bytes =
        LogBytesSince(first == 0 ? ports_.core.log_start_offset() : oldest.id.offset);
    const bool is_small =
        config_.retention_bytes == 0
            ? bytes + log_bytes <= kUsualRetentionBytes || snapshots.size() - first == 2
            : bytes + log_bytes <= config_.retention_bytes;
    const bool fits = !is_disk_low_ && snapshots.size() - first <= config_.max_kept && is_small &&
                      oldest.last_append_time_ms >= oldest_ms;
    bytes -= oldest.size_bytes;
    if (damaged_end_ >= oldest.id.offset) {
      continue;
    }
    if (fits) {
      break;
    }
    if (lease.has_value() && oldest.id.offset >= lease->id.offset) {
      lease_end_ = lease->until;
      break;
    }
  }
  return first;
}

}  // namespace kvorum
