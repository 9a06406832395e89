#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "server/base/budget.h"
#include "server/base/time.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

struct PinnedPagesLimits {
  size_t max_images = 64;
  // The memory that only these images keep. The size of the metadata applies if that is larger, so
  // that a single list always fits.
  int64_t max_bytes = 64 << 20;
  Duration max_age = std::chrono::minutes(2);  // since the last page
};

// Makes all pages of a listing be of one image: the token of the next page names the position of
// the first one's, and that image is kept for whoever lists it. Images are immutable and share what
// they have in common, so one costs what changed since. Owned by Reads; loop thread only.
class PinnedPages {
 public:
  PinnedPages(PinnedPagesLimits limits, uint64_t generation, BudgetRegistry* budgets)
      : limits_(limits),
        generation_(generation),
        budget_({"page_tokens", "states kept for page tokens", limits.max_images}, budgets) {}

  // The image that the page of `token` is of; `token` becomes what the list itself wrote. REQUIRES:
  // not empty. INVALID_REQUEST if it is none of ours, PAGE_TOKEN_EXPIRED if the image is no longer
  // at hand here.
  absl::StatusOr<std::shared_ptr<const MetadataImage>> Open(
      TimePoint now, const std::shared_ptr<const MetadataImage>& current, std::string& token);

  // Describes a page that is followed by another.
  struct PageFacts {
    bool is_first = true;
    size_t size = 0;  // the requested number of items
  };

  // Keeps `image` for the next page and returns the token for it. REQUIRES: `token` is not empty.
  std::string Pin(TimePoint now, std::shared_ptr<const MetadataImage> image,
                  const std::string& token, BudgetOwner owner, PageFacts page);
  // Notes that a list of several pages has received its last one, from the image at `offset`. The
  // image is released unless another list uses it.
  void Finish(Offset offset);

  // Releases the images that have expired or exceed the limit of bytes. Call it after each change
  // of the current image, with CommitApplier::applied_bytes.
  void OnApplied(TimePoint now, const MetadataImage& current, int64_t applied_bytes);

  size_t size() const { return images_.size(); }

 private:
  // The counters from which the memory between two images is estimated.
  struct Gauge {
    int64_t applied_bytes = 0;
    int64_t entry_bytes = 0;
    int64_t image_bytes = 0;
  };
  struct Pinned {
    Gauge gauge;
    std::shared_ptr<const MetadataImage> image;
    TimePoint last_page;
    size_t open_lists = 0;
    bool was_continued = false;
    size_t largest_page = 0;
    std::set<std::string> owners;
    Budget::Lease lease;  // of the first owner
  };

  // Drops an image of the owner that holds the most. Of those, an image that no list has continued
  // goes first, because small pages are often only existence checks. Ties go to the smallest page
  // size, and then to the least recent use.
  void EvictOne();
  // Charges each image the memory that no newer one shares. Returns true if the sum is too large.
  bool ChargeImages();
  std::string TagOf(Offset offset, const std::string& token) const;

  const PinnedPagesLimits limits_;
  const uint64_t generation_;
  Budget budget_;  // only reports usage, because a full table evicts instead of refusing
  Gauge current_;
  std::map<Offset, Pinned> images_;  // by their end
};

}  // namespace kvorum
