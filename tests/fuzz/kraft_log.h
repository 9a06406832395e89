#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/kafka/kraft_files/kraft_log.h"
#include "server/kafka/properties/kafka_text.h"

namespace kvorum::fuzz {

// Gives every complete batch a valid checksum, so that mutations reach the records.
inline std::string WithBatchChecksums(std::string bytes) {
  for (size_t at = 0; bytes.size() - at >= 61;) {
    int32_t length = 0;
    kafka::Reader(std::string_view(bytes).substr(at + 8), {}).Field(length);
    const size_t size = 12 + static_cast<size_t>(std::max(length, 0));
    if (size < 61 || size > bytes.size() - at) {
      break;
    }
    const uint32_t crc = Crc32c(std::string_view(bytes).substr(at + 21, size - 21));
    bytes.replace(at + 17, 4, kafka::Encode(crc, {}));
    at += size;
  }
  return bytes;
}

// A file of a KRaft controller: a segment, a snapshot or a properties file.
inline std::string KraftLogFault(std::string_view bytes) {
  using Depth = kafka::KraftLogReader::Depth;
  for (const auto& [name, value] : kafka::ParseProperties(bytes)) {
    kafka::ParseKafkaVoters(value, name.size() % 2 == 0).IgnoreError();
  }
  for (const std::string& file : {std::string(bytes), WithBatchChecksums(std::string(bytes))}) {
    kafka::KraftLogReader snapshot(Depth::kRecords);
    kafka::KraftLogReader scan(Depth::kChecksums);
    kafka::KraftLogReader replay(Depth::kRecords);
    const absl::Status loaded = snapshot.ReadSnapshot("file", {Offset(1), Epoch(1)}, file);
    const absl::Status scanned = scan.ReadSegment("file", 0, file, /*is_last=*/true);
    const absl::Status replayed = replay.ReadSegment("file", 0, file, /*is_last=*/true);
    for (const absl::Status& status : {loaded, scanned, replayed}) {
      if (!status.ok() && !MessageOf(status).starts_with("file, byte ")) {
        return "an error does not name its place: " + MessageOf(status);
      }
    }
    if (replayed.ok() && (!scanned.ok() || scan.Finish().end != replay.Finish().end)) {
      return "the scan and the replay disagree on the end of the log";
    }
  }
  return "";
}

}  // namespace kvorum::fuzz
