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
#include "server/publish/subscription_filter.h"

namespace kvorum::publish {

// One image on its way to one subscriber, message by message. Holds the image. Owned by
// StreamCursor; publish loop only.
class SnapshotReader {
 public:
  // `filter` null: all of the image.
  SnapshotReader(std::shared_ptr<const MetadataImage> image,
                 std::shared_ptr<const SubscriptionFilter> filter, const PublisherConfig& config);

  // Adds what fits; true when that was the last, SnapshotEnd included.
  bool AddTo(MessageBuilder& message);
  // Where the subscriber stands then.
  OffsetAndEpoch end() const { return end_; }

 private:
  uint64_t generation_;
  OffsetAndEpoch end_;
  ImageChunker chunker_;
  std::optional<EncodedUpdate> chunk_;  // did not fit the message before
};

}  // namespace kvorum::publish
