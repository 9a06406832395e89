#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/base/ids.h"
#include "server/metadata/metadata_image.h"
#include "server/publish/committed_tail.h"
#include "server/publish/committed_update.h"
#include "server/publish/filtered_tails.h"
#include "server/publish/publisher_config.h"

namespace kvorum::publish {

// What the leader's identity is right now, for bookmarks and hints.
struct LeaderView {
  std::optional<NodeId> leader_id;
  Epoch epoch;
  Offset high_watermark;
  std::string leader_endpoint;      // client listener; empty: unknown
  std::string leader_kafka_host{};  // empty: unknown, or the leader has no Kafka listener
  uint16_t leader_kafka_port = 0;

  friend bool operator==(const LeaderView&, const LeaderView&) = default;
};

// What this node knows to be committed, in the forms that streams are made of: the newest commits
// for everybody and for each filter, the image after them, and who leads. Node tells, streams read.
// Owned by UpdatePublisher; publish loop only.
class CommittedState {
 public:
  explicit CommittedState(const PublisherConfig& config);

  void OnCommit(const CommittedUpdate& update);
  void OnImage(const std::shared_ptr<const MetadataImage>& image);
  void OnLeader(LeaderView leader) { leader_ = std::move(leader); }

  // False until the first image.
  bool is_known() const { return is_known_; }
  // Where the newest image is. The ring's end is beyond it while that of newer commits is on its
  // way.
  OffsetAndEpoch position() const { return position_; }
  int64_t LagOf(OffsetAndEpoch at) const { return position_.offset - at.offset; }
  // The newest image; null while the node makes the next from it, which then is on its way here.
  std::shared_ptr<const MetadataImage> Image() const { return image_.lock(); }

  // The rights in the newest image; null before there is one, and where nobody is judged by them.
  const std::shared_ptr<const AclsImage>& acls() const { return acls_; }
  // What was committed later than those rights is on its way, or nothing was.
  bool is_between_commits() const { return is_known_ && position_ == tail_.end(); }

  const CommittedTail& tail() const { return tail_; }
  FilteredTails& filtered() { return filtered_; }
  const FilteredTails& filtered() const { return filtered_; }

  const LeaderView& leader() const { return leader_; }
  bool is_leader() const { return leader_.leader_id == config_.node_id; }

 private:
  const PublisherConfig& config_;
  CommittedTail tail_;
  FilteredTails filtered_;
  // Held only where it is needed: the node changes an image that nobody holds in place, instead of
  // copying what changes.
  std::weak_ptr<const MetadataImage> image_;
  // Held, so that another one is another object.
  std::shared_ptr<const AclsImage> acls_;
  bool is_known_ = false;
  OffsetAndEpoch position_;
  LeaderView leader_;
};

}  // namespace kvorum::publish
