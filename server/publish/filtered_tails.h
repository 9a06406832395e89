#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "server/base/time.h"
#include "server/metadata/metadata_image.h"
#include "server/publish/committed_update.h"
#include "server/publish/filtered_tail.h"
#include "server/publish/publisher_config.h"
#include "server/publish/subscription_filter.h"

namespace kvorum::publish {

// The rings of all filters in use, one per filter however many subscribers share it. While there
// are none, commits cost nothing here and no image is held. Owned by CommittedState; publish loop
// only.
class FilteredTails {
 public:
  explicit FilteredTails(const PublisherConfig& config) : config_(config) {}

  // From node, in order: commits, then the image after them, of which the rings are made.
  void OnCommit(const CommittedUpdate& update);
  void OnImage(std::shared_ptr<const MetadataImage> image);
  // The image came from a snapshot: all rings begin anew there.
  void ResetTo(std::shared_ptr<const MetadataImage> image);

  // CLASS_SHED if `filter` would be one too many.
  absl::Status CheckRoom(const SubscriptionFilter& filter) const;
  // The ring of `filter`, which begins at `image` if nobody uses that filter yet. Valid until
  // Release. REQUIRES: `image` is the newest, and no commit was told since.
  const CommittedTail& Acquire(const std::shared_ptr<const SubscriptionFilter>& filter,
                               std::shared_ptr<const MetadataImage> image);
  void Release(TimePoint now, const SubscriptionFilter& filter);

  // Who comes back soon finds the ring of its filter as it was.
  void DropUnused(TimePoint now);
  bool empty() const { return rings_.empty(); }
  // Returns the image at the end of the rings, or null if there are no rings.
  const std::shared_ptr<const MetadataImage>& image() const { return image_; }

 private:
  struct Ring {
    Ring(std::shared_ptr<const SubscriptionFilter> filter, OffsetAndEpoch start,
         const FilteredTail::Limits& limits)
        : tail(std::move(filter), start, limits) {}

    FilteredTail tail;
    int subscribers = 0;
    TimePoint unused_since = kNever;  // while there are none
  };

  // Tells every ring of `update`, which leads from the image `before` to `after`.
  void Feed(const CommittedUpdate& update, const std::vector<v1::MetadataRecord>& records,
            const MetadataImage& before, const MetadataImage& after);

  const PublisherConfig& config_;
  std::map<uint64_t, Ring> rings_;              // by filter id
  std::shared_ptr<const MetadataImage> image_;  // the newest; null while there are no rings
  std::vector<CommittedUpdate> run_;            // committed since
};

}  // namespace kvorum::publish
