#pragma once

#include <google/protobuf/io/coded_stream.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

// Appends protobuf fields for code that encodes borrowed bytes without copying them into a message.
// `out` is a string, or another type that has += for a string_view.
namespace kvorum::wire_format {

inline constexpr uint32_t kVarint = 0;
inline constexpr uint32_t kLengthDelimited = 2;

template <typename Out>
void AppendTagged(int field, uint32_t type, uint64_t number, Out& out) {
  using Stream = google::protobuf::io::CodedOutputStream;
  std::array<uint8_t, 16> bytes{};
  const uint8_t* end = Stream::WriteVarint64ToArray(
      number, Stream::WriteTagToArray(static_cast<uint32_t>(field) << 3U | type, bytes.data()));
  out += std::string_view(reinterpret_cast<const char*>(bytes.data()), end - bytes.data());
}

// Appends an integer or boolean field, unless it is 0.
template <typename Out>
void AppendNumber(int field, int64_t number, Out& out) {
  if (number != 0) {
    AppendTagged(field, kVarint, static_cast<uint64_t>(number), out);
  }
}

// Appends the start of a bytes or message field that has `size` bytes.
template <typename Out>
void AppendLength(int field, size_t size, Out& out) {
  AppendTagged(field, kLengthDelimited, size, out);
}

// Appends a bytes or message field, even if it is empty.
template <typename Out>
void AppendBytes(int field, std::string_view bytes, Out& out) {
  AppendLength(field, bytes.size(), out);
  out += bytes;
}

}  // namespace kvorum::wire_format
