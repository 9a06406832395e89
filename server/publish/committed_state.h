#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/base/ids.h"
#include "server/metadata/metadata_image.h"
#include "server/publish/acl_changes.h"
#include "server/publish/committed_tail.h"
#include "server/publish/committed_update.h"
#include "server/publish/filtered_tails.h"
#include "server/publish/publisher_config.h"
#include "server/publish/shared_snapshots.h"

namespace kvorum::publish {

// The current leader, as reported in bookmarks and hints.
struct LeaderView {
  std::optional<NodeId> leader_id;
  Epoch epoch;
  Offset high_watermark;
  std::string leader_endpoint;      // client listener; empty: unknown
  std::string leader_kafka_host{};  // empty: unknown, or the leader has no Kafka listener
  uint16_t leader_kafka_port = 0;

  friend bool operator==(const LeaderView&, const LeaderView&) = default;
};

// The committed state from which streams are built: the newest commits (unfiltered and for each
// filter), the image after them, and the leader. Node updates it and streams read it. Owned by
// UpdatePublisher; publish loop only.
class CommittedState {
 public:
  explicit CommittedState(const PublisherConfig& config);

  void OnCommit(const CommittedUpdate& update);
  void OnImage(const std::shared_ptr<const MetadataImage>& image);
  void OnLeader(LeaderView leader) { leader_ = std::move(leader); }

  // False until the first image.
  bool is_known() const { return is_known_; }
  // Returns the position of the newest image. The ring ends later while a newer image is in
  // transit.
  OffsetAndEpoch position() const { return position_; }
  int64_t LagOf(OffsetAndEpoch at) const { return position_.offset - at.offset; }
  // Returns the newest image, or null while the node is turning it into the next one.
  std::shared_ptr<const MetadataImage> Image() const { return image_.lock(); }

  // Follows the newest image, but only if authorization is on.
  const AclChanges& acl_changes() const { return acl_changes_; }
  // Returns true if the image, and so its ACLs, covers every commit in the ring.
  bool is_between_commits() const { return is_known_ && position_ == tail_.end(); }

  const CommittedTail& tail() const { return tail_; }
  SharedSnapshots& snapshots() { return snapshots_; }
  FilteredTails& filtered() { return filtered_; }
  const FilteredTails& filtered() const { return filtered_; }

  const LeaderView& leader() const { return leader_; }
  bool is_leader() const { return leader_.leader_id == config_.node_id; }

 private:
  const PublisherConfig& config_;
  CommittedTail tail_;
  FilteredTails filtered_;
  SharedSnapshots snapshots_;
  // A weak pointer, because the node updates an unshared image in place instead of copying it.
  std::weak_ptr<const MetadataImage> image_;
  AclChanges acl_changes_;
  bool is_known_ = false;
  OffsetAndEpoch position_;
  LeaderView leader_;
};

}  // namespace kvorum::publish
