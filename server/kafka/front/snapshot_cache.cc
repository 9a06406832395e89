#include "server/kafka/front/snapshot_cache.h"

#include <algorithm>
#include <utility>

#include "server/base/mutants.h"
#include "server/kafka/view/log_view.h"

namespace kvorum::kafka {

std::optional<OffsetAndEpoch> SnapshotCache::Offer(ConnectionId connection, BrokerId broker,
                                                   OffsetAndEpoch position) {
  KVORUM_MUTANT(KafkaOldSnapshot, connection = 0);
  if (!snapshots_.empty()) {
    Snapshot& newest = snapshots_.back();
    if (newest.newest_connection >= connection && newest.id.offset > position.offset &&
        newest.id.epoch >= position.epoch) {
      OnReached(broker, newest.id.offset);
      Find(newest.id, broker);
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
  const auto readers = [](const Snapshot& snapshot) { return snapshot.readers.size(); };
  const auto in_use = std::ssize(snapshots_) - std::ranges::count(snapshots_, 0U, readers);
  if (host_.now().now < last_taken_ + (in_use - 1) * kBackoff) {
    return false;
  }
  if (snapshots_.size() >= kMaxSnapshots) {
    snapshots_.erase(std::ranges::min_element(snapshots_, {}, readers));
  }
  return true;
}

void SnapshotCache::Take(const ImagePtr& image, ConnectionId newest_connection) {
  const OffsetAndEpoch id = image->provenance().position();
  if (!snapshots_.empty() && snapshots_.back().id == id) {
    snapshots_.back().last_use = host_.now().now;
    snapshots_.back().newest_connection = newest_connection;  // nothing was committed since
    is_taking_ = false;
    on_ready_();
    return;
  }
  std::erase_if(snapshots_, [](const Snapshot& snapshot) { return snapshot.readers.empty(); });
  host_.Encode([image] { return ToKafkaSnapshot(image); },
               [this, id, newest_connection](std::string bytes) {
                 last_taken_ = host_.now().now;
                 snapshots_.push_back({id, newest_connection, last_taken_,
                                       std::make_shared<const std::string>(std::move(bytes))});
                 is_taking_ = false;
                 on_ready_();
               });
}

std::shared_ptr<const std::string> SnapshotCache::Find(OffsetAndEpoch id, BrokerId broker) {
  for (Snapshot& snapshot : snapshots_) {
    if (snapshot.id == id) {
      snapshot.last_use = host_.now().now;
      if (snapshot.readers.size() < kMaxReaders) {
        snapshot.readers.insert(broker);
      }
      return snapshot.bytes;
    }
  }
  return nullptr;
}

void SnapshotCache::OnReached(BrokerId broker, Offset offset) {
  for (Snapshot& snapshot : snapshots_) {
    if (snapshot.id.offset <= offset) {
      snapshot.readers.erase(broker);
    }
  }
}

TimePoint SnapshotCache::ExpiryOf(const Snapshot& snapshot) {
  KVORUM_MUTANT(KafkaSnapshotDroppedInUse, return snapshot.last_use + kKeptUnused);
  return snapshot.last_use + (snapshot.readers.empty() ? kKeptUnused : kMaxPause);
}

void SnapshotCache::Expire() {
  std::erase_if(snapshots_,
                [this](const Snapshot& snapshot) { return ExpiryOf(snapshot) <= host_.now().now; });
}

TimePoint SnapshotCache::NextDeadline() const {
  TimePoint deadline = kNever;
  for (const Snapshot& snapshot : snapshots_) {
    deadline = std::min(deadline, ExpiryOf(snapshot));
  }
  return deadline;
}

}  // namespace kvorum::kafka
