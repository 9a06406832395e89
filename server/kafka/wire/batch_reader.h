#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

// Reads record batches in Kafka's format 2 from untrusted bytes, which the results borrow.
namespace kvorum::kafka {

struct BatchView {
  int64_t base_offset = 0;  // the checksum covers neither this field nor the epoch
  int32_t epoch = 0;
  int64_t timestamp_ms = 0;
  int32_t count = 0;
  bool is_control = false;
  size_t size_bytes = 0;  // with the header
  std::string_view records;
};

struct RecordView {
  std::string_view key;
  std::string_view value;
};

// Returns the batch at the front of `bytes`. The error is OutOfRange if the bytes end inside it,
// and DataLoss if it is damaged or is of a kind that a metadata log never holds.
absl::StatusOr<BatchView> ReadBatch(std::string_view bytes);

// Returns true if `bytes` are exactly one batch with a valid checksum, whatever its length field
// says.
bool HasBatchChecksum(std::string_view bytes);

// Returns the records of a batch, or DataLoss.
absl::StatusOr<std::vector<RecordView>> ReadRecords(const BatchView& batch);

}  // namespace kvorum::kafka
