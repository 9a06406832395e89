#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// The change of one domain over a base image, which stays as it is. Change() is the only way to an
// image that is not const, so no change can be lost. Owned by MetadataDelta; its thread.
template <typename Image>
class ImageDelta {
 public:
  explicit ImageDelta(SharedImage<Image> base) : base_(std::move(base)) {}

  // The image as it is so far. Valid until the next Change.
  const Image& image() const { return base_ != nullptr ? *base_ : *changed_; }

  // The same, to be changed. The base is let go of before: if nobody else holds it, its nodes are
  // changed in place instead of copied.
  Image& Change() {
    if (base_ != nullptr) {
      changed_.emplace(*base_);
      base_.reset();
    }
    return *changed_;
  }

  // The base itself while nothing was changed.
  const SharedImage<Image>& Apply() {
    if (base_ == nullptr) {
      base_ = std::make_shared<const Image>(std::move(*changed_));
    }
    return base_;
  }

 private:
  SharedImage<Image> base_;  // null: what `changed_` holds is newer
  std::optional<Image> changed_;  // empty until the first change
};

// A change over a base image: replays decided records, the only way metadata ever changes, alike on
// the leader, on followers and from snapshots. A record that can't apply means a corrupt log or a
// bug: the process ends, with offset and record (Kafka's fatal fault handler). Owned by whoever
// applies; one thread. The base stays as it is.
class MetadataDelta {
 public:
  // Entries that `twin` already holds are shared with it. It must outlive the calls of Replay.
  explicit MetadataDelta(const MetadataImage& base, const MetadataImage* twin = nullptr);

  // Applies the record at `offset`. Records of a snapshot or a full sync are replayed on the empty
  // image, all with the last offset the snapshot contains.
  void Replay(const v1::MetadataRecord& record, Offset offset);

  // Returns a counter of the tenants' keys that replays have changed.
  int64_t tenant_changes() const { return Get<TenantsImage>().applied_changes; }

  // The image with everything replayed so far. May be called again after more.
  std::shared_ptr<const MetadataImage> Apply(const Provenance& provenance);

 private:
  template <typename Image>
  const Image& Get() const {
    return std::get<ImageDelta<Image>>(domains_).image();
  }
  template <typename Image>
  Image& Change() {
    return std::get<ImageDelta<Image>>(domains_).Change();
  }

  // For records that concern one domain.
  template <typename Record>
  void ReplayInItsDomain(const Record& record, Offset offset);
  // Topics follow the config min.insync.replicas, of their own and of all brokers. `value` null: it
  // is not set any more.
  template <typename Record>
  void FollowMinInsync(const Record& record, const std::string* value, Offset offset);
  // Also tells the ACLs whether CIDR ranges match at the new level.
  // A downgrade also drops the owners of request ids, the statistics of entries and the expiry
  // clock, which would otherwise block it.
  void ReplayFeatureLevel(const v1::FeatureLevelRecord& record, Offset offset);
  // Replays a private record, and mirrors the broker ids of its `items` in BrokersImage.
  template <typename Record, typename Items>
  void ReplayAndMarkBrokers(const Record& record, Offset offset, const Items& items,
                            std::set<BrokerId> BrokersImage::*marks);
  void ReplayRegistration(const v1::RegisterBrokerRecord& record, Offset offset);
  // These also update the partition totals of the policies.
  void ReplayAndCountPartitions(const v1::PartitionRecord& record, Offset offset);
  void ReplayRemoveTopic(const v1::RemoveTopicRecord& record, Offset offset);

  Domains::Each<ImageDelta> domains_;
  const EntriesImage* twin_entries_;
  const TenantsImage* twin_tenants_;
};

}  // namespace kvorum
