#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "kvorum/v1/record.pb.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// For whom an image is written: controllers keep everything, subscribers see no private records.
enum class Audience { kControllers, kSubscribers };

// Turns an image into records: domain by domain, each in its own order. Replayed on the empty image
// they give it again. Owns its share of the image; one thread, any.
class ImageCursor {
 public:
  ImageCursor(std::shared_ptr<const MetadataImage> image, Audience audience);

  // Sets `record` to the next one; false at the end.
  bool Next(v1::MetadataRecord& record);
  // Appends the next record to `payload`, unless there is none. It may overwrite `scratch`.
  void AppendNext(v1::MetadataRecord& scratch, std::string& payload);

 private:
  template <typename Image>
  using CursorOf = typename Image::Cursor;

  std::shared_ptr<const MetadataImage> image_;  // what the cursors borrow
  Domains::Each<CursorOf> cursors_;
  Audience audience_;
};

// The same records in chunks, for snapshots and full syncs: pulled, so that a slow reader costs a
// cursor and not a copy. Equal images and sizes give equal bytes. One thread, any.
class ImageChunker {
 public:
  ImageChunker(std::shared_ptr<const MetadataImage> image, Audience audience, size_t max_bytes);
  // Of the records that `next` gives, as a cursor does.
  ImageChunker(std::function<bool(v1::MetadataRecord&)> next, size_t max_bytes);

  // The next chunk: the bytes of a RecordBatchPayload (for subscribers those of its `records`), at
  // most `max_bytes` (a single record that is larger is its own chunk) and kMaxRecordsPerBatch
  // records. nullopt at the end; the empty image has no chunks.
  std::optional<std::string> Next();

 private:
  // Encodes the next record into `pending_`, which is empty at the end.
  void FillPending();

  std::function<void(v1::MetadataRecord&, std::string&)> append_next_;  // as in ImageCursor
  size_t max_bytes_;
  v1::MetadataRecord record_;  // kept for its memory
  std::string pending_;        // one encoded record that is in no chunk yet
};

}  // namespace kvorum
