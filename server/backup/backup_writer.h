#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kvorum/v1/backup.pb.h"
#include "server/backup/sha256.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::backup {

// Serializes one image as a backup file. The caller pulls the bytes, so a slow reader holds only a
// cursor instead of a copy. Not thread-safe.
class BackupWriter {
 public:
  BackupWriter(const v1::BackupHead& head, std::shared_ptr<const MetadataImage> image);

  // Returns the next few hundred kilobytes, or an empty string at the end.
  std::string Next();

 private:
  void AddPart(std::string_view part, std::string& out);

  ImageChunker chunker_;
  std::string pending_;  // the start of the file, until Next returns it
  uint32_t crc_ = 0;
  uint64_t part_count_ = 0;
  Sha256 digest_;
  bool is_done_ = false;
};

}  // namespace kvorum::backup
