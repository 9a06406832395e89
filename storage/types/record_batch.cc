#include "storage/types/record_batch.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <limits>

#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "storage/types/big_endian.h"

namespace kvorum {
namespace {

constexpr uint16_t kMagic = 0x4b56;  // "KV"
constexpr uint8_t kControlFlag = 1;
constexpr size_t kCrcPosition = 4;
constexpr size_t kAfterCrc = 8;

// Does not allocate, because each write's header is encoded about ten times in a cluster.
class EncodedHeader {
 public:
  explicit EncodedHeader(const RecordBatch& batch) {
    size_t at = Put<uint16_t>(0, kMagic);
    at = Put<uint8_t>(at, kBatchFormat);
    at = Put<uint8_t>(at, batch.is_control ? kControlFlag : 0);
    at = Put<uint32_t>(at, 0);  // header_crc, see SetCrc
    at = Put<int64_t>(at, batch.base_offset.value());
    at = Put<int32_t>(at, batch.record_count);
    at = Put<int32_t>(at, batch.epoch.value());
    at = Put<int64_t>(at, batch.append_time_ms);
    at = Put<uint32_t>(at, static_cast<uint32_t>(batch.payload ? batch.payload->size() : 0));
    at = Put<uint32_t>(at, batch.payload_crc);
    Put<uint64_t>(at, batch.chain_hash);
  }

  void SetCrc(uint32_t crc) { Put(kCrcPosition, crc); }
  std::string_view view() const { return {bytes_.data(), bytes_.size()}; }

 private:
  // Writes `value` in big-endian order, and returns the position after it.
  template <typename T>
  size_t Put(size_t at, T value) {
    auto bytes = std::bit_cast<std::array<char, sizeof(T)>>(value);
    if constexpr (std::endian::native == std::endian::little) {
      std::reverse(bytes.begin(), bytes.end());
    }
    std::memcpy(bytes_.data() + at, bytes.data(), sizeof(T));
    return at + sizeof(T);
  }

  std::array<char, kBatchHeaderBytes> bytes_{};
};

uint32_t HeaderCrc(std::string_view header) {
  return Crc32c(header.substr(kAfterCrc, kBatchHeaderBytes - kAfterCrc),
                Crc32c(header.substr(0, kCrcPosition)));
}

absl::Status CorruptBatch(std::string_view what) {
  return MakeError(ErrorReason::CORRUPT_LOG, fmt::format("record batch: {}", what));
}

}  // namespace

size_t RecordBatch::encoded_size() const {
  return kBatchHeaderBytes + (payload ? payload->size() : 0);
}

uint64_t GenesisChainHash(std::string_view cluster_id) { return Hash64(cluster_id, 1); }

uint64_t NextChainHash(uint64_t previous, const RecordBatch& batch) {
  // Everything of the header but the chain itself and the CRC that covers it.
  const EncodedHeader encoded(batch);
  const std::string_view header =
      encoded.view().substr(kAfterCrc, kBatchHeaderBytes - kAfterCrc - 8);
  return Hash64(header, previous ^ (batch.is_control ? kControlFlag : 0));
}

RecordBatch MakeBatch(Offset base_offset, int32_t record_count, Epoch epoch, bool is_control,
                      int64_t append_time_ms, std::shared_ptr<const std::string> payload,
                      uint64_t previous_chain) {
  RecordBatch batch;
  batch.base_offset = base_offset;
  batch.record_count = record_count;
  batch.epoch = epoch;
  batch.is_control = is_control;
  batch.append_time_ms = append_time_ms;
  batch.payload_crc = payload ? Crc32c(*payload) : 0;
  batch.payload = std::move(payload);
  batch.chain_hash = NextChainHash(previous_chain, batch);
  return batch;
}

void AppendEncodedBatchHeader(const RecordBatch& batch, std::string& out) {
  EncodedHeader header(batch);
  header.SetCrc(HeaderCrc(header.view()));
  out.append(header.view());
}

void AppendEncodedBatch(const RecordBatch& batch, std::string& out) {
  AppendEncodedBatchHeader(batch, out);
  if (batch.payload) {
    out.append(*batch.payload);
  }
}

std::string EncodeBatch(const RecordBatch& batch) {
  std::string out;
  out.reserve(batch.encoded_size());
  AppendEncodedBatch(batch, out);
  return out;
}

absl::StatusOr<RecordBatch> DecodeBatch(std::string_view& bytes) {
  if (bytes.size() < kBatchHeaderBytes) {
    return CorruptBatch(fmt::format("{} bytes, a header has {}", bytes.size(), kBatchHeaderBytes));
  }
  const std::string_view header = bytes.substr(0, kBatchHeaderBytes);
  std::string_view rest = header;
  if (const auto magic = TakeBigEndian<uint16_t>(rest); magic != kMagic) {
    return CorruptBatch(fmt::format("magic {:#06x}", magic));
  }
  if (const auto format = TakeBigEndian<uint8_t>(rest); format != kBatchFormat) {
    return CorruptBatch(fmt::format("format {}, this release reads {}", format, kBatchFormat));
  }
  const auto flags = TakeBigEndian<uint8_t>(rest);
  const auto header_crc = TakeBigEndian<uint32_t>(rest);
  if (const uint32_t actual = HeaderCrc(header); actual != header_crc) {
    return CorruptBatch(fmt::format("header CRC {:#010x}, computed {:#010x}", header_crc, actual));
  }
  if ((flags & ~kControlFlag) != 0) {
    return CorruptBatch(fmt::format("unknown flags {:#04x}", flags));
  }
  RecordBatch batch;
  batch.is_control = (flags & kControlFlag) != 0;
  batch.base_offset = Offset(TakeBigEndian<int64_t>(rest));
  batch.record_count = TakeBigEndian<int32_t>(rest);
  batch.epoch = Epoch(TakeBigEndian<int32_t>(rest));
  batch.append_time_ms = TakeBigEndian<int64_t>(rest);
  const auto payload_size = TakeBigEndian<uint32_t>(rest);
  batch.payload_crc = TakeBigEndian<uint32_t>(rest);
  batch.chain_hash = TakeBigEndian<uint64_t>(rest);
  if (batch.base_offset < Offset(0) || batch.record_count < 1 || batch.epoch < Epoch(1) ||
      batch.base_offset.value() > std::numeric_limits<int64_t>::max() - batch.record_count) {
    return CorruptBatch(fmt::format("base offset {}, {} records, epoch {}", batch.base_offset,
                                    batch.record_count, batch.epoch));
  }
  if (bytes.size() - kBatchHeaderBytes < payload_size) {
    return CorruptBatch(fmt::format("payload of {} bytes, {} are left", payload_size,
                                    bytes.size() - kBatchHeaderBytes));
  }
  const std::string_view payload = bytes.substr(kBatchHeaderBytes, payload_size);
  if (const uint32_t actual = Crc32c(payload); actual != batch.payload_crc) {
    return CorruptBatch(fmt::format("batch at {}: payload CRC {:#010x}, computed {:#010x}",
                                    batch.base_offset, batch.payload_crc, actual));
  }
  batch.payload = std::make_shared<const std::string>(payload);
  bytes.remove_prefix(kBatchHeaderBytes + payload_size);
  return batch;
}

}  // namespace kvorum
