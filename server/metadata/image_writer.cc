#include "server/metadata/image_writer.h"

#include <utility>

#include "server/metadata/record_codec.h"
#include "server/metadata/record_visit.h"

namespace kvorum {

ImageCursor::ImageCursor(std::shared_ptr<const MetadataImage> image, Audience audience)
    : image_(std::move(image)),
      cursors_(
          std::apply([](const auto&... images) { return decltype(cursors_)(images->Records()...); },
                     image_->images())),
      audience_(audience) {}

bool ImageCursor::Next(v1::MetadataRecord& record) {
  const bool is_there =
      std::apply([&](auto&... cursors) { return (cursors.Next(record) || ...); }, cursors_);
  if (is_there && audience_ == Audience::kSubscribers && IsPrivate(record)) {
    record.Clear();  // all that follow are private, too
    return false;
  }
  return is_there;
}

ImageChunker::ImageChunker(std::shared_ptr<const MetadataImage> image, Audience audience,
                           size_t max_bytes)
    : ImageChunker([cursor = ImageCursor(std::move(image), audience)](
                       v1::MetadataRecord& record) mutable { return cursor.Next(record); },
                   max_bytes) {}

ImageChunker::ImageChunker(std::function<bool(v1::MetadataRecord&)> next, size_t max_bytes)
    : next_(std::move(next)), max_bytes_(max_bytes) {
  FillPending();
}

void ImageChunker::FillPending() {
  pending_.clear();
  if (next_(record_)) {
    AppendRecord(record_, pending_);
  }
}

std::optional<std::string> ImageChunker::Next() {
  if (pending_.empty()) {
    return std::nullopt;
  }
  std::string chunk = std::exchange(pending_, std::string());
  FillPending();
  for (size_t records = 1; !pending_.empty() && records < kMaxRecordsPerBatch &&
                           chunk.size() + pending_.size() <= max_bytes_;
       ++records) {
    chunk += pending_;
    FillPending();
  }
  return chunk;
}

}  // namespace kvorum
