#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>

#include "kvorum/v1/record.pb.h"
#include "server/metadata/metadata_image.h"
#include "server/publish/subscription_filter.h"

namespace kvorum::publish {

// Turns the part of an image that a filter matches into records. It seeks to the selected names
// and skips the other domains, so its cost follows the result and not the size of the image.
class FilteredImageCursor {
 public:
  // Sets its argument to the next candidate of one domain, or returns false at the end.
  using Source = std::function<bool(v1::MetadataRecord&)>;

  FilteredImageCursor(std::shared_ptr<const MetadataImage> image,
                      std::shared_ptr<const SubscriptionFilter> filter);

  // Sets `record` to the next record. Returns false at the end.
  bool Next(v1::MetadataRecord& record);

  // Returns how many records have been built, including those that did not match.
  size_t examined() const { return examined_; }

 private:
  std::shared_ptr<const MetadataImage> image_;  // the sources borrow both
  std::shared_ptr<const SubscriptionFilter> filter_;
  std::deque<Source> sources_;
  size_t examined_ = 0;
};

}  // namespace kvorum::publish
