#include "server/metadata/image_writer.h"

#include <utility>

#include "server/metadata/common/record_visit.h"
#include "server/metadata/record_codec.h"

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

void ImageCursor::AppendNext(v1::MetadataRecord& scratch, std::string& payload) {
  // Under load, requests are most of a small store's snapshot, and they are kept encoded.
  const StoredRequest* request = audience_ == Audience::kControllers
                                     ? std::get<RequestsCursor>(cursors_).NextOfSameHolder()
                                     : nullptr;
  if (request != nullptr) {
    AppendCompletedRequest(request->encoded.view(), payload);
  } else if (Next(scratch)) {
    AppendRecord(scratch, payload);
  }
}

ImageChunker::ImageChunker(std::shared_ptr<const MetadataImage> image, Audience audience,
                           size_t max_bytes)
    : append_next_(
          std::bind_front(&ImageCursor::AppendNext, ImageCursor(std::move(image), audience))),
      max_bytes_(max_bytes) {
  FillPending();
}

ImageChunker::ImageChunker(std::function<bool(v1::MetadataRecord&)> next, size_t max_bytes)
    : append_next_([next = std::move(next)](v1::MetadataRecord& record, std::string& payload) {
        if (next(record)) {
          AppendRecord(record, payload);
        }
      }),
      max_bytes_(max_bytes) {
  FillPending();
}

void ImageChunker::FillPending() {
  pending_.clear();
  append_next_(record_, pending_);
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
