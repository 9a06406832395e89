#include "server/kafka/front/snapshot_cache.h"

#include <algorithm>
#include <utility>

#include "server/base/mutants.h"
#include "server/kafka/view/log_view.h"

namespace kvorum::kafka {

std::optional<OffsetAndEpoch> SnapshotCache::Offer(ConnectionId connection,
                                                   OffsetAndEpoch position) {
  KVORUM_MUTANT(KafkaOldSnapshot, connection = 0);
  if (!snapshots_.empty()) {
    Snapshot& newest = snapshots_.back();
    if (newest.newest_connection >= connection && newest.id.offset > position.offset &&
        newest.id.epoch >= position.epoch) {
      newest.last_use = host_.now().now;
      return newest.id;
    }
  }
  if (!is_taking_ && MakeRoom()) {
    is_taking_ = true;
    backend_.ReadImage("FetchSnapshot",
                       [this, newest = newest_connection_](const absl::StatusOr<ImagePtr>& image) {
                         if (image.ok() && (*image)->kafka().quorum != nullptr) {
                           Take(*image, newest);
                         } else {
                           is_taking_ = false;  // the broker's next Fetch tries again
                         }
                       });
  }
  return std::nullopt;
}

bool SnapshotCache::MakeRoom() {
  if (snapshots_.size() < kMaxSnapshots) {
    return true;
  }
  const auto idle = std::find_if(
      snapshots_.begin(), snapshots_.end(),
      [this](const Snapshot& snapshot) { return snapshot.last_use + kInUse <= host_.now().now; });
  if (idle == snapshots_.end()) {
    return false;
  }
  snapshots_.erase(idle);
  return true;
}

void SnapshotCache::Take(const ImagePtr& image, ConnectionId newest_connection) {
  const OffsetAndEpoch id = image->provenance().position();
  if (!snapshots_.empty() && snapshots_.back().id == id) {
    snapshots_.back().newest_connection = newest_connection;  // nothing was committed since
    is_taking_ = false;
    on_ready_();
    return;
  }
  host_.Encode([image] { return ToKafkaSnapshot(image); },
               [this, id, newest_connection](std::string bytes) {
                 snapshots_.push_back({id, newest_connection, host_.now().now, std::move(bytes)});
                 is_taking_ = false;
                 on_ready_();
               });
}

const std::string* SnapshotCache::Find(OffsetAndEpoch id) {
  for (Snapshot& snapshot : snapshots_) {
    if (snapshot.id == id) {
      snapshot.last_use = host_.now().now;
      return &snapshot.bytes;
    }
  }
  return nullptr;
}

void SnapshotCache::Expire() {
  std::erase_if(snapshots_, [this](const Snapshot& snapshot) {
    return snapshot.last_use + kKeptAfterUse <= host_.now().now;
  });
}

TimePoint SnapshotCache::NextDeadline() const {
  TimePoint deadline = kNever;
  for (const Snapshot& snapshot : snapshots_) {
    deadline = std::min(deadline, snapshot.last_use + kKeptAfterUse);
  }
  return deadline;
}

}  // namespace kvorum::kafka
