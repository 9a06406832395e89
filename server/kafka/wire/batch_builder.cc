#include "server/kafka/wire/batch_builder.h"

#include "server/base/check.h"
#include "server/base/crc32c.h"

namespace kvorum::kafka {
namespace {

constexpr int8_t kBatchMagic = 2;
constexpr int16_t kControlBatchAttribute = 0x20;

// The lengths and deltas within a record are signed varints.
uint64_t ZigZag(int64_t value) {
  return static_cast<uint64_t>(value) << 1 ^ static_cast<uint64_t>(value >> 63);
}

}  // namespace

void BatchBuilder::AddControl(int16_t type) {
  constexpr int16_t kKeyVersion = 0;
  std::string key;
  Writer(key, {})(kKeyVersion, type);
  AddRecord(key);
}

void BatchBuilder::AddRecord(std::string_view key) {
  KVORUM_CHECK(count_ == 0 || is_control_ == !key.empty(), "control and data records in one batch");
  is_control_ = !key.empty();
  std::string head;
  Writer writer(head, {});
  writer.Field(int8_t{0});   // attributes
  writer.Varint(ZigZag(0));  // timestamp delta
  writer.Varint(ZigZag(count_++));
  writer.Varint(ZigZag(key.empty() ? -1 : static_cast<int64_t>(key.size())));
  head += key;
  writer.Varint(ZigZag(static_cast<int64_t>(value_.size())));
  Writer(records_, {}).Varint(ZigZag(static_cast<int64_t>(head.size() + value_.size() + 1)));
  records_ += head;
  records_ += value_;
  records_ += '\0';  // no headers
}

void BatchBuilder::Finish(int64_t base_offset, int32_t epoch, int64_t timestamp_ms,
                          std::string& out) {
  KVORUM_CHECK(count_ > 0, "an empty batch at {} would stop a broker", base_offset);
  constexpr int64_t kNoProducerId = -1;
  constexpr int16_t kNoProducerEpoch = -1;
  constexpr int32_t kNoSequence = -1;
  const int16_t attributes = is_control_ ? kControlBatchAttribute : 0;
  const int32_t last_offset_delta = count_ - 1;
  std::string checked;  // the part of the header that the CRC covers
  Writer(checked, {})(attributes, last_offset_delta, timestamp_ms, timestamp_ms, kNoProducerId,
                      kNoProducerEpoch, kNoSequence, count_);
  const uint32_t crc = Crc32c(records_, Crc32c(checked));
  const auto length = static_cast<int32_t>(sizeof(epoch) + sizeof(kBatchMagic) + sizeof(crc) +
                                           checked.size() + records_.size());
  Writer(out, {})(base_offset, length, epoch, kBatchMagic, crc);
  out += checked;
  out += records_;
  records_.clear();
  count_ = 0;
}

}  // namespace kvorum::kafka
