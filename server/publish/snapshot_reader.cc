#include "server/publish/snapshot_reader.h"

#include <algorithm>
#include <utility>

#include "server/publish/filtered_image_cursor.h"

namespace kvorum::publish {
namespace {

// Chunks of a snapshot are this much smaller than a message, so that they fill it well.
constexpr size_t kChunksPerMessage = 4;

std::optional<EncodedUpdate> EncodeNextChunk(ImageChunker& chunker) {
  std::optional<std::string> chunk = chunker.Next();
  return chunk.has_value() ? std::optional(EncodeSnapshotChunk(*std::move(chunk))) : std::nullopt;
}

}  // namespace

SnapshotReader::SnapshotReader(std::shared_ptr<const MetadataImage> image,
                               std::shared_ptr<const SubscriptionFilter> filter,
                               const PublisherConfig& config, SharedSnapshots& snapshots)
    : generation_(config.generation),
      end_(image->provenance().position()),
      chunk_bytes_(config.max_message_bytes / kChunksPerMessage) {
  if (filter == nullptr) {
    shared_ = snapshots.Open(image, chunk_bytes_);
  } else {
    chunker_.emplace([cursor = FilteredImageCursor(std::move(image), std::move(filter))](
                         v1::MetadataRecord& record) mutable { return cursor.Next(record); },
                     chunk_bytes_);
  }
}

std::optional<EncodedUpdate> SnapshotReader::NextChunk() {
  if (shared_ != nullptr && next_shared_ == shared_->chunks.size()) {
    const size_t bytes = shared_->memory.amount().bytes;
    if (!shared_->memory.TryResize({.bytes = bytes + chunk_bytes_}).ok()) {
      chunker_ = std::exchange(shared_, nullptr)->chunker;
    } else if (const std::optional<EncodedUpdate> chunk = EncodeNextChunk(shared_->chunker)) {
      shared_->chunks.push_back(*chunk);
      shared_->memory.Resize({.bytes = bytes + chunk->bytes()});
    } else {
      shared_->memory.Resize({.bytes = bytes});
      return std::nullopt;
    }
  }
  return shared_ == nullptr ? EncodeNextChunk(*chunker_) : shared_->chunks[next_shared_++];
}

size_t SnapshotReader::BufferedBytes() const {
  // It holds a chunk, and the next record in two forms. One large value is a chunk of its own.
  const size_t usual = chunk_bytes_ * kChunksPerMessage / 2;
  return 3 * std::max(usual, chunk_.has_value() ? chunk_->bytes() : 0);
}

bool SnapshotReader::AddTo(MessageBuilder& message) {
  while (chunk_.has_value() || (chunk_ = NextChunk()).has_value()) {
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
