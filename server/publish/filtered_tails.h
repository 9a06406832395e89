#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/budget.h"
#include "server/base/time.h"
#include "server/metadata/metadata_image.h"
#include "server/publish/committed_update.h"
#include "server/publish/filter_index.h"
#include "server/publish/filtered_tail.h"
#include "server/publish/publisher_config.h"
#include "server/publish/subscription_filter.h"

namespace kvorum::publish {

// Keeps one ring for each filter in use, shared by its subscribers. Without rings, it does no work
// for a commit and holds no image. Owned by CommittedState; publish loop only.
class FilteredTails {
 public:
  explicit FilteredTails(const PublisherConfig& config);

  // The node reports commits in order and then the image after them, which updates the rings.
  void OnCommit(const CommittedUpdate& update);
  void OnImage(const MetadataImage& image);
  // Restarts all rings at `image`, which came from a snapshot.
  void ResetTo(const MetadataImage& image);

  // Returns the ring of `filter`, which is valid until Release. A new ring starts at `image` and is
  // charged to `owner`, or is refused with CLASS_SHED. REQUIRES: `image` is the newest, and no
  // commit has been reported since. The ring gets an empty entry after each run of commits only
  // while one of its subscribers `wants_empty_commits`.
  absl::StatusOr<const FilteredTail*> Acquire(
      const std::shared_ptr<const SubscriptionFilter>& filter, BudgetOwner owner,
      const MetadataImage& image, bool wants_empty_commits);
  void Release(TimePoint now, const SubscriptionFilter& filter, bool wants_empty_commits);
  // Extends the ring of an acquired filter to image(), with an empty entry if necessary.
  void CatchUp(const SubscriptionFilter& filter);
  // Returns the ids of the filters whose rings have changed through OnImage or ResetTo since the
  // last call.
  std::vector<uint64_t> TakeChanged() { return std::exchange(changed_, {}); }

  // Drops the rings that have been unused for filter_linger. The delay lets subscribers reconnect.
  void DropUnused(TimePoint now);
  bool empty() const { return rings_.empty(); }
  // Returns the image at the end of the rings, without its entries, or null if there are no rings.
  const std::shared_ptr<const MetadataImage>& image() const { return image_; }

 private:
  struct Ring {
    Ring(std::shared_ptr<const SubscriptionFilter> filter, OffsetAndEpoch start,
         const FilteredTail::Limits& limits)
        : tail(std::move(filter), start, limits) {}

    FilteredTail tail;
    int subscribers = 0;
    TimePoint unused_since = kNever;  // set while there are no subscribers
    std::string owner;
    Budget::Lease slot;
    Budget::Lease buffer;  // empty for an owner with a reserve, whose ring is never cut short
  };
  using Rings = std::map<uint64_t, Ring>;  // by filter id

  // Accounts for the size of `ring`, and drops the old entries that its owner has no share for.
  void Charge(Ring& ring);
  Budget& BudgetOf(const SubscriptionFilter& filter);
  void DropUnusedSince(TimePoint since);

  // Adds `update`, which turns the image `before` into `after`, to every ring.
  void Feed(const CommittedUpdate& update, const std::vector<v1::MetadataRecord>& records,
            const MetadataImage& before, const MetadataImage& after);

  const PublisherConfig& config_;
  Budget filters_;
  Budget node_filters_;  // those of ephemeral nodes
  Budget entry_filters_;
  Budget buffers_;
  Rings rings_;
  std::map<uint64_t, int> eager_;  // the subscribers that want empty commits, by filter id
  std::vector<uint64_t> changed_;
  FilterIndex index_;
  std::shared_ptr<const MetadataImage> image_;  // the newest; null while there are no rings
  std::vector<CommittedUpdate> run_;            // commits after image_
};

}  // namespace kvorum::publish
