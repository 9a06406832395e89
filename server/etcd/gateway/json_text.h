#pragma once

#include <google/protobuf/message.h>

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum::etcd {

// Finds the ends of consecutive JSON objects in a stream of text. It does not validate them.
class JsonSplitter {
 public:
  // These bound the time for which parsing one request can block the loop.
  static constexpr size_t kMaxDepth = 100;
  static constexpr size_t kMaxValues = 100'000;

  // Removes and returns the next piece of an object from `text`, without the white space before
  // the object. The object ends with the piece if is_inside() is false afterwards.
  absl::StatusOr<std::string_view> Take(std::string_view& text);
  bool is_inside() const { return depth_ > 0; }

 private:
  size_t depth_ = 0;
  size_t values_ = 0;
  bool is_in_string_ = false;
  bool is_escaped_ = false;
};

// Converts a JSON object into a serialized message like `prototype`. It ignores unknown fields.
absl::StatusOr<std::string> JsonToWire(std::string_view json,
                                       const google::protobuf::Message& prototype);

// Writes one JSON object in protobuf's mapping, with the fields' original names. Unlike protobuf's
// own printer, it takes a message in parts, so that a long list is never in memory at once.
class JsonObjectWriter {
 public:
  // Appends the fields of `part` to `out`. A list continues if it also ended the previous part.
  void Add(const google::protobuf::Message& part, std::string& out);
  void End(std::string& out);

 private:
  const google::protobuf::FieldDescriptor* last_ = nullptr;
};

// Appends `text` as a quoted JSON string.
void AppendJsonString(std::string_view text, std::string& out);

}  // namespace kvorum::etcd
