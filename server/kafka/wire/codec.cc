#include "server/kafka/wire/codec.h"

#include "client/common/text/utf8.h"
#include "server/base/check.h"

namespace kvorum::kafka {

void Reader::Field(double& value) {
  uint64_t bits = 0;
  Field(bits);
  value = std::bit_cast<double>(bits);
}

void Reader::Field(Uuid& value) { value = Uuid::FromBytes(Take(Uuid::kBytes)).value_or(Uuid()); }

uint32_t Reader::Varint() {
  uint64_t value = 0;
  for (int shift = 0; shift < 35; shift += 7) {
    uint8_t byte = 0;
    Field(byte);
    value |= uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80 && value <= UINT32_MAX) {
      return static_cast<uint32_t>(value);
    }
  }
  Fail("a varint has more than 32 bits");
  return 0;
}

bool Reader::Nullable(std::string& value) {
  const std::optional<size_t> size = Length(sizeof(int16_t));
  const std::string_view text = Take(size.value_or(0));
  if (text.size() > kMaxStringBytes) {
    Fail("a string is longer than 32767 bytes");
  } else if (!IsUtf8(text)) {
    Fail("a string is not UTF-8");  // protobuf could not read it back from the log
  } else {
    value = text;
  }
  return size.has_value();
}

bool Reader::Nullable(Bytes& value) {
  const std::optional<size_t> size = Length(sizeof(int32_t));
  value.data = Take(size.value_or(0));
  return size.has_value();
}

std::optional<size_t> Reader::Length(size_t width) {
  int64_t length = 0;
  if (format().is_flexible) {
    length = int64_t{Varint()} - 1;
  } else if (int16_t narrow = 0; width == sizeof(narrow)) {
    Field(narrow);
    length = narrow;
  } else {
    int32_t wide = 0;
    Field(wide);
    length = wide;
  }
  if (length > static_cast<int64_t>(rest_.size())) {
    Fail("a length exceeds the rest of the message");
    return 0;
  }
  return length < 0 ? std::nullopt : std::optional<size_t>(length);
}

std::string_view Reader::Take(size_t size) {
  if (size > rest_.size()) {
    Fail("the message ends too early");
    return {};
  }
  const std::string_view taken = rest_.substr(0, size);
  rest_.remove_prefix(size);
  return taken;
}

bool Reader::Reserve(size_t bytes) {
  reserved_bytes_ += bytes;
  if (reserved_bytes_ > kMaxFrameBytes) {
    Fail("its arrays need more than 100 MiB of memory");
  }
  return error_.empty();
}

void Reader::Fail(std::string_view error) {
  if (error_.empty()) {
    error_ = error;
  }
  rest_ = {};
}

void Writer::Field(const std::string& value) {
  // Only an error message that quotes a long value can exceed the limit.
  const std::string_view text = CutText(value, kMaxStringBytes);
  Length(static_cast<int64_t>(text.size()), sizeof(int16_t));
  out_ += text;
}

void Writer::Field(const Bytes& value) {
  Length(static_cast<int64_t>(value.data.size() + SizeOf(value.shared)), sizeof(int32_t));
  out_ += value.data;
  if (!value.shared.empty()) {
    KVORUM_CHECK(outgoing_ != nullptr && outgoing_->shared.empty(), "no place for shared bytes");
    outgoing_->shared_at = out_.size();
    outgoing_->shared = value.shared;
  }
}

void Writer::Varint(uint64_t value) {
  for (; value >= 0x80; value >>= 7) {
    out_ += static_cast<char>(value | 0x80);
  }
  out_ += static_cast<char>(value);
}

void Writer::Length(int64_t length, size_t width) {
  if (format().is_flexible) {
    Varint(static_cast<uint64_t>(length + 1));
  } else if (width == sizeof(int16_t)) {
    Field(static_cast<int16_t>(length));
  } else {
    Field(static_cast<int32_t>(length));
  }
}

}  // namespace kvorum::kafka
