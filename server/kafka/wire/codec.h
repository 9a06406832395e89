#pragma once

#include <array>
#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "server/base/uuid.h"
#include "server/kafka/wire/outgoing.h"

// Kafka's serialization format. A message is a struct with one static function that lists its
// fields in wire order, and Reader and Writer both walk that list:
//
//   static void Fields(auto& m, auto& io) { io(m.name, m.count).Since(3, m.message); }
//   static void Tags(auto& m, auto tag) { tag(0, m.extra); }  // optional; in ascending order
//
// A nullable field is a std::optional. So is a tagged field, which is written only if it is set.
namespace kvorum::kafka {

// Binary data. A std::string field is text, which must be valid UTF-8.
struct Bytes {
  std::string data;
  std::vector<SharedBytes> shared = {};  // follows `data`; at most one field of a response has it
};

// How a message is encoded. Flexible versions have varint lengths and tagged fields.
struct Format {
  int16_t version = 0;
  bool is_flexible = true;
};

// The largest frame, and the most memory that decoding one may take for its arrays.
inline constexpr size_t kMaxFrameBytes = size_t{100} << 20;
inline constexpr size_t kMaxStringBytes = 32'767;

// The calls that a Fields function makes. `Derived` has Field() for each type.
template <typename Derived>
class FieldVisitor {
 public:
  explicit FieldVisitor(Format format) : format_(format) {}

  Derived& operator()(auto&... fields) {
    Derived& self = static_cast<Derived&>(*this);
    (self.Field(fields), ...);
    return self;
  }
  Derived& Since(int16_t first, auto&... fields) {
    return format_.version >= first ? (*this)(fields...) : (*this)();
  }
  Derived& Until(int16_t last, auto&... fields) {
    return format_.version <= last ? (*this)(fields...) : (*this)();
  }

  Format format() const { return format_; }
  void set_format(Format format) { format_ = format; }

 private:
  Format format_;
};

// Decodes untrusted bytes, which it borrows. After the first error it reads only zeros. Every
// length is checked against the remaining bytes before anything is allocated.
class Reader : public FieldVisitor<Reader> {
 public:
  Reader(std::string_view bytes, Format format) : FieldVisitor(format), rest_(bytes) {}

  // Returns the first error, or an empty string.
  std::string_view error() const { return error_; }
  std::string_view rest() const { return rest_; }
  // Returns true if a tagged field was skipped.
  bool has_unknown_tags() const { return unknown_tags_ > 0; }

  template <std::integral T>
  void Field(T& value) {
    uint64_t bits = 0;
    for (const char byte : Take(sizeof(T))) {
      bits = bits << 8 | static_cast<uint8_t>(byte);
    }
    value = static_cast<T>(bits);
  }
  void Field(double& value);
  void Field(Uuid& value);
  void Field(std::string& value) { NonNull(value); }
  void Field(Bytes& value) { NonNull(value); }
  template <typename T>
  void Field(std::vector<T>& value) {
    NonNull(value);
  }
  template <typename T>
  void Field(std::optional<T>& value) {
    if (!Nullable(value.emplace())) {
      value.reset();
    }
  }
  template <typename T>
    requires requires(T& message, Reader& io) { T::Fields(message, io); }
  void Field(T& message) {
    T::Fields(message, *this);
    for (uint32_t left = format().is_flexible ? Varint() : 0; left > 0 && error_.empty(); --left) {
      [[maybe_unused]] const uint32_t number = Varint();
      [[maybe_unused]] const std::string_view bytes = Take(Varint());
      ++unknown_tags_;
      if constexpr (requires { T::Tags(message, [](uint32_t, auto&) {}); }) {
        T::Tags(message, [&](uint32_t known, auto& field) {
          if (known == number) {
            --unknown_tags_;
            Tagged(bytes, field);
          }
        });
      }
    }
  }

  uint32_t Varint();

 private:
  // These return false for null.
  bool Nullable(std::string& value);
  bool Nullable(Bytes& value);
  template <typename T>
  bool Nullable(std::vector<T>& value) {
    const std::optional<size_t> count = Length(sizeof(int32_t));
    value.clear();
    if (count.has_value() && Reserve(*count * sizeof(T))) {
      value.resize(*count);
      for (size_t i = 0; i < *count && error_.empty(); ++i) {
        Field(value[i]);
      }
    }
    return count.has_value();
  }
  template <typename T>
  void NonNull(T& value) {
    if (!Nullable(value)) {
      Fail("a required field is null");
    }
  }
  template <typename T>
  void Tagged(std::string_view bytes, std::optional<T>& field) {
    const std::string_view after = rest_;
    rest_ = bytes;
    if constexpr (requires { Nullable(*field); }) {
      Field(field);
    } else {
      Field(field.emplace(T()));  // Clang rejects emplace() for a nested struct with defaults
    }
    rest_ = error_.empty() ? after : std::string_view();
  }

  // Reads a length that is at most the remaining bytes, or nullopt for null. It takes `width` bytes
  // unless the version is flexible.
  std::optional<size_t> Length(size_t width);
  std::string_view Take(size_t size);
  bool Reserve(size_t bytes);
  void Fail(std::string_view error);

  std::string_view rest_;
  std::string_view error_;
  size_t reserved_bytes_ = 0;
  size_t unknown_tags_ = 0;
};

// Appends encoded values to a string, which it borrows.
class Writer : public FieldVisitor<Writer> {
 public:
  Writer(std::string& out, Format format) : FieldVisitor(format), out_(out) {}
  Writer(Outgoing& out, Format format) : FieldVisitor(format), out_(out.own), outgoing_(&out) {}

  template <std::integral T>
  void Field(T value) {
    std::array<char, sizeof(T)> bytes{};
    for (size_t i = 0; i < sizeof(T); ++i) {
      bytes[sizeof(T) - 1 - i] = static_cast<char>(static_cast<uint64_t>(value) >> (8 * i));
    }
    out_.append(bytes.data(), bytes.size());
  }
  void Field(double value) { Field(std::bit_cast<uint64_t>(value)); }
  void Field(const Uuid& value) { out_ += value.bytes(); }
  void Field(const std::string& value);
  void Field(const Bytes& value);
  template <typename T>
  void Field(const std::vector<T>& value) {
    Length(static_cast<int64_t>(value.size()), sizeof(int32_t));
    for (const T& item : value) {
      Field(item);
    }
  }
  template <typename T>
  void Field(const std::optional<T>& value) {
    if (value.has_value()) {
      Field(*value);
    } else {
      Length(-1, std::is_same_v<T, std::string> ? sizeof(int16_t) : sizeof(int32_t));
    }
  }
  template <typename T>
    requires requires(const T& message, Writer& io) { T::Fields(message, io); }
  void Field(const T& message) {
    T::Fields(message, *this);
    if (!format().is_flexible) {
      return;
    }
    const size_t count_at = out_.size();
    out_ += '\0';  // the count, which is below 128 and so takes one byte
    if constexpr (requires { T::Tags(message, [](uint32_t, auto&) {}); }) {
      T::Tags(message, [&](uint32_t number, const auto& field) {
        if (field.has_value()) {
          std::string bytes;
          Writer(bytes, format()).Field(*field);
          ++out_[count_at];
          Varint(number);
          Varint(bytes.size());
          out_ += bytes;
        }
      });
    }
  }

  void Varint(uint64_t value);

 private:
  void Length(int64_t length, size_t width);

  std::string& out_;
  Outgoing* outgoing_ = nullptr;
};

template <typename T>
std::string Encode(const T& message, Format format) {
  std::string bytes;
  Writer(bytes, format).Field(message);
  return bytes;
}

}  // namespace kvorum::kafka
