#include "server/publish/snapshot_reader.h"

#include <utility>

#include "server/publish/filtered_image_cursor.h"

namespace kvorum::publish {
namespace {

// Chunks of a snapshot are this much smaller than a message, so that they fill it well.
constexpr size_t kChunksPerMessage = 4;

ImageChunker MakeChunker(std::shared_ptr<const MetadataImage> image,
                         std::shared_ptr<const SubscriptionFilter> filter, size_t max_bytes) {
  if (filter == nullptr) {
    return ImageChunker(std::move(image), Audience::kSubscribers, max_bytes);
  }
  return ImageChunker([cursor = FilteredImageCursor(std::move(image), std::move(filter))](
                          v1::MetadataRecord& record) mutable { return cursor.Next(record); },
                      max_bytes);
}

}  // namespace

SnapshotReader::SnapshotReader(std::shared_ptr<const MetadataImage> image,
                               std::shared_ptr<const SubscriptionFilter> filter,
                               const PublisherConfig& config)
    : generation_(config.generation),
      end_(image->provenance().position()),
      chunker_(MakeChunker(std::move(image), std::move(filter),
                           config.max_message_bytes / kChunksPerMessage)) {}

bool SnapshotReader::AddTo(MessageBuilder& message) {
  while (true) {
    if (!chunk_.has_value()) {
      std::optional<std::string> chunk = chunker_.Next();
      if (!chunk.has_value()) {
        break;
      }
      chunk_ = EncodeSnapshotChunk(*std::move(chunk));
    }
    if (!message.AddIfItFits(*chunk_)) {
      return false;
    }
    chunk_.reset();
  }
  v1::MetadataUpdate end;
  *end.mutable_snapshot_end()->mutable_position() = ToPosition(end_, generation_);
  return message.AddIfItFits(EncodeUpdate(end));
}

}  // namespace kvorum::publish
