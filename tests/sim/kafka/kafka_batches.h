#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace kvorum::sim {

// A record batch in Kafka's format. It borrows the bytes from which it was parsed.
struct KafkaBatch {
  struct Record {
    std::string_view key;  // empty unless it is a control record
    std::string_view value;
  };

  int64_t base_offset = 0;
  int32_t epoch = 0;
  int64_t timestamp_ms = 0;
  std::vector<Record> records;
};

// Splits `bytes` into batches. Invariant 50 fails unless each is complete, dense and not empty, and
// has a valid checksum.
std::vector<KafkaBatch> ParseKafkaBatches(std::string_view bytes);

}  // namespace kvorum::sim
