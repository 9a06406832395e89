#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "server/base/budget.h"
#include "server/metadata/image_writer.h"
#include "server/publish/encode_update.h"

namespace kvorum::publish {

// The first chunks of an image, which all its readers share.
struct SharedSnapshot {
  OffsetAndEpoch end;
  ImageChunker chunker;  // continues after `chunks`
  Budget::Lease memory;
  std::vector<EncodedUpdate> chunks = {};
};

// Lets the unfiltered streams that start from one image encode it only once. Owned by
// CommittedState; publish loop only.
class SharedSnapshots {
 public:
  // Beyond `max_bytes` in all, each stream encodes the rest of its snapshot for itself.
  explicit SharedSnapshots(size_t max_bytes)
      : budget_({.resource = "shared_snapshots",
                 .description = "shared snapshots",
                 .max_bytes = max_bytes}) {}

  std::shared_ptr<SharedSnapshot> Open(const std::shared_ptr<const MetadataImage>& image,
                                       size_t chunk_bytes) {
    const OffsetAndEpoch end = image->provenance().position();
    std::shared_ptr<SharedSnapshot> snapshot = newest_.lock();
    if (snapshot == nullptr || snapshot->end != end) {
      newest_ = snapshot = std::make_shared<SharedSnapshot>(SharedSnapshot{
          end, ImageChunker(image, Audience::kSubscribers, chunk_bytes), *budget_.Acquire({}, {})});
    }
    return snapshot;
  }

 private:
  Budget budget_;
  std::weak_ptr<SharedSnapshot> newest_;
};

}  // namespace kvorum::publish
