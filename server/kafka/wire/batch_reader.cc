#include "server/kafka/wire/batch_reader.h"

#include <algorithm>

#include "server/base/crc32c.h"
#include "server/kafka/wire/codec.h"

namespace kvorum::kafka {
namespace {

constexpr size_t kUncountedBytes = 12;  // the base offset and the length
constexpr size_t kChecksumAt = 17;
constexpr size_t kUncheckedBytes = 21;
constexpr size_t kBatchHeaderBytes = 61;
constexpr int16_t kIsControlBit = 0x20;
constexpr int16_t kTimestampTypeBit = 0x08;

// Reads the fields of a record. After an error it returns only zeros.
class RecordFields {
 public:
  explicit RecordFields(std::string_view bytes) : rest_(bytes) {}

  bool is_done() const { return is_valid_ && rest_.empty(); }

  std::string_view Take(int64_t size) {
    is_valid_ = is_valid_ && size >= 0 && static_cast<uint64_t>(size) <= rest_.size();
    const std::string_view taken = rest_.substr(0, is_valid_ ? static_cast<size_t>(size) : 0);
    rest_.remove_prefix(taken.size());
    return taken;
  }

  int64_t SignedVarint() {
    uint64_t bits = 0;
    for (int shift = 0; shift < 64 && is_valid_ && !rest_.empty(); shift += 7) {
      const auto byte = static_cast<uint8_t>(Take(1).front());
      bits |= uint64_t{byte & 0x7fU} << shift;
      if (byte < 0x80) {
        return static_cast<int64_t>(bits >> 1) ^ -static_cast<int64_t>(bits & 1);
      }
    }
    is_valid_ = false;
    return 0;
  }

  // Null becomes empty.
  std::string_view SizedBytes() {
    const int64_t size = SignedVarint();
    return Take(size == -1 ? 0 : size);
  }

 private:
  std::string_view rest_;
  bool is_valid_ = true;
};

}  // namespace

bool HasBatchChecksum(std::string_view bytes) {
  if (bytes.size() < kBatchHeaderBytes) {
    return false;
  }
  uint32_t crc = 0;
  Reader(bytes.substr(kChecksumAt), {}).Field(crc);
  return crc == Crc32c(bytes.substr(kUncheckedBytes));
}

absl::StatusOr<BatchView> ReadBatch(std::string_view bytes) {
  if (bytes.size() < kBatchHeaderBytes) {
    return absl::OutOfRangeError("the file ends inside a batch header");
  }
  BatchView batch;
  int32_t length = 0;
  int8_t magic = 0;
  uint32_t crc = 0;
  int16_t attributes = 0;
  int32_t last_offset_delta = 0;
  int64_t first_timestamp_ms = 0;
  int64_t producer_id = 0;
  int16_t producer_epoch = 0;
  int32_t sequence = 0;
  Reader(bytes, {})(batch.base_offset, length, batch.epoch, magic, crc, attributes,
                    last_offset_delta, first_timestamp_ms, batch.timestamp_ms, producer_id,
                    producer_epoch, sequence, batch.count);
  batch.size_bytes = kUncountedBytes + static_cast<size_t>(std::max(length, 0));
  if (magic != 2 || batch.size_bytes < kBatchHeaderBytes) {
    return absl::DataLossError("this is not the header of a record batch");
  }
  if (batch.size_bytes > bytes.size()) {
    return absl::OutOfRangeError("the batch extends past the end of the file");
  }
  if (!HasBatchChecksum(bytes.substr(0, batch.size_bytes))) {
    return absl::DataLossError("the batch has a wrong checksum");
  }
  if ((attributes & ~(kIsControlBit | kTimestampTypeBit)) != 0) {
    return absl::DataLossError("the batch is compressed or transactional, unlike KRaft's batches");
  }
  if (batch.count <= 0 || last_offset_delta != batch.count - 1) {
    return absl::DataLossError("the batch is empty or has gaps");
  }
  batch.is_control = (attributes & kIsControlBit) != 0;
  batch.records = bytes.substr(kBatchHeaderBytes, batch.size_bytes - kBatchHeaderBytes);
  return batch;
}

absl::StatusOr<std::vector<RecordView>> ReadRecords(const BatchView& batch) {
  std::vector<RecordView> records;
  RecordFields all(batch.records);
  for (int32_t index = 0; index < batch.count; ++index) {
    RecordFields fields(all.Take(all.SignedVarint()));
    fields.Take(1);         // attributes
    fields.SignedVarint();  // timestamp delta
    const int64_t offset_delta = fields.SignedVarint();
    const RecordView record{fields.SizedBytes(), fields.SizedBytes()};
    const int64_t header_count = fields.SignedVarint();
    if (!fields.is_done() || offset_delta != index || header_count != 0) {
      return absl::DataLossError("the batch holds a malformed record");
    }
    records.push_back(record);
  }
  if (!all.is_done()) {
    return absl::DataLossError("the batch holds more than its records");
  }
  return records;
}

}  // namespace kvorum::kafka
