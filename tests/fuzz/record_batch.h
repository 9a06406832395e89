#pragma once

#include "storage/types/record_batch.h"
#include "tests/fuzz/checksums.h"

namespace kvorum::fuzz {

// Checks the decoder of log frames.
inline std::string RecordBatchFault(std::string_view bytes) {
  constexpr size_t kHeaderCrc = 4;  // positions in the header
  constexpr size_t kAfterHeaderCrc = 8;
  constexpr size_t kPayloadSize = 32;
  constexpr size_t kPayloadCrc = 36;
  std::string repaired(bytes);
  if (repaired.size() >= kBatchHeaderBytes) {
    const std::string_view payload = bytes.substr(kBatchHeaderBytes);
    Overwrite(repaired, kPayloadSize, static_cast<uint32_t>(payload.size()));
    Overwrite(repaired, kPayloadCrc, Crc32c(payload));
    const std::string_view header = std::string_view(repaired).substr(0, kBatchHeaderBytes);
    Overwrite(repaired, kHeaderCrc,
              Crc32c(header.substr(kAfterHeaderCrc), Crc32c(header.substr(0, kHeaderCrc))));
  }
  for (const std::string_view frames : {bytes, std::string_view(repaired)}) {
    std::string_view rest = frames;
    const absl::StatusOr<RecordBatch> batch = DecodeBatch(rest);
    if ((batch.ok() ? EncodeBatch(*batch) : "") + std::string(rest) != frames) {
      return batch.ok() ? "read as another frame" : "refused, and taken from what is to be read";
    }
  }
  return "";
}

}  // namespace kvorum::fuzz
