#include "tests/sim/kafka/kafka_batches.h"

#include <algorithm>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/kafka/wire/codec.h"

namespace kvorum::sim {
namespace {

void RequireBatch(bool holds, std::string_view what) {
  KVORUM_CHECK(holds, "invariant 50 KafkaLogEqual: a batch has {}", what);
}

int64_t ReadZigZag(kafka::Reader& reader) {
  const int64_t bits = reader.Varint();
  return (bits >> 1) ^ -(bits & 1);
}

std::string_view ReadSpan(kafka::Reader& reader, int64_t size) {
  const std::string_view rest = reader.rest();
  RequireBatch(reader.error().empty() && size >= 0 && static_cast<size_t>(size) <= rest.size(),
               "a length beyond its end");
  reader = kafka::Reader(rest.substr(size), {});
  return rest.substr(0, size);
}

KafkaBatch::Record ParseBatchRecord(std::string_view bytes, int64_t index, bool is_control) {
  kafka::Reader reader(bytes, {});
  int8_t attributes = 0;
  reader(attributes);
  RequireBatch(attributes == 0 && ReadZigZag(reader) == 0, "a record with attributes or a time");
  RequireBatch(ReadZigZag(reader) == index, "a gap");
  const int64_t key_size = ReadZigZag(reader);
  RequireBatch(key_size == (is_control ? 4 : -1), "a record with a wrong key");
  KafkaBatch::Record record;
  record.key = ReadSpan(reader, std::max<int64_t>(key_size, 0));
  record.value = ReadSpan(reader, ReadZigZag(reader));
  RequireBatch(reader.rest() == std::string_view("\0", 1), "a record with headers");
  return record;
}

// Parses the bytes after the batch's length field.
KafkaBatch ParseBatchBody(int64_t base_offset, std::string_view bytes) {
  constexpr int16_t kControlAttribute = 0x20;
  kafka::Reader reader(bytes, {});
  KafkaBatch batch{.base_offset = base_offset};
  int8_t magic = 0;
  uint32_t crc = 0;
  reader(batch.epoch, magic, crc);
  RequireBatch(magic == 2 && crc == Crc32c(reader.rest()), "a wrong magic byte or checksum");
  int16_t attributes = 0;
  int32_t last_offset_delta = 0;
  int64_t max_timestamp_ms = 0;
  int64_t producer_id = 0;
  int16_t producer_epoch = 0;
  int32_t sequence = 0;
  int32_t count = 0;
  reader(attributes, last_offset_delta, batch.timestamp_ms, max_timestamp_ms, producer_id,
         producer_epoch, sequence, count);
  RequireBatch((attributes & ~kControlAttribute) == 0 && producer_id == -1,
               "a compression codec or a producer");
  RequireBatch(count > 0 && last_offset_delta == count - 1, "a wrong count");
  for (int32_t i = 0; i < count; ++i) {
    batch.records.push_back(
        ParseBatchRecord(ReadSpan(reader, ReadZigZag(reader)), i, attributes != 0));
  }
  RequireBatch(reader.rest().empty(), "bytes after its last record");
  return batch;
}

}  // namespace

std::vector<KafkaBatch> ParseKafkaBatches(std::string_view bytes) {
  std::vector<KafkaBatch> batches;
  for (kafka::Reader reader(bytes, {}); !reader.rest().empty();) {
    int64_t base_offset = 0;
    int32_t length = 0;
    reader(base_offset, length);
    batches.push_back(ParseBatchBody(base_offset, ReadSpan(reader, length)));
  }
  return batches;
}

}  // namespace kvorum::sim
