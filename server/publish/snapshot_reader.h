#pragma once

#include <memory>
#include <optional>
#include <string>

#include "server/base/ids.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/metadata_image.h"
#include "server/publish/encode_update.h"
#include "server/publish/message_builder.h"
#include "server/publish/publisher_config.h"
#include "server/publish/shared_snapshots.h"
#include "server/publish/subscription_filter.h"

namespace kvorum::publish {

// Streams one image to one subscriber, message by message, and keeps the image alive. Owned by
// StreamCursor; publish loop only.
class SnapshotReader {
 public:
  // A null `filter` selects the whole image.
  SnapshotReader(std::shared_ptr<const MetadataImage> image,
                 std::shared_ptr<const SubscriptionFilter> filter, const PublisherConfig& config,
                 SharedSnapshots& snapshots);

  // Adds as many chunks as fit. Returns true once SnapshotEnd has been added.
  bool AddTo(MessageBuilder& message);
  // Returns an estimate of the memory that the reader holds between messages.
  size_t BufferedBytes() const;
  // Returns the subscriber's position after the snapshot.
  OffsetAndEpoch end() const { return end_; }

 private:
  std::optional<EncodedUpdate> NextChunk();

  uint64_t generation_;
  OffsetAndEpoch end_;
  size_t chunk_bytes_;
  std::shared_ptr<SharedSnapshot> shared_;  // null if it reads from `chunker_`
  size_t next_shared_ = 0;
  std::optional<ImageChunker> chunker_;
  std::optional<EncodedUpdate> chunk_;  // did not fit into the previous message
};

}  // namespace kvorum::publish
