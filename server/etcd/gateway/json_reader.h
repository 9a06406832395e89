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

// Converts an object from a JsonSplitter into a serialized message like `prototype`. It follows
// protobuf's mapping, and ignores unknown fields and unknown names of enum values, as etcd does.
// Protobuf's own parser is not used, because version 3.21 misreads some malformed requests instead
// of refusing them.
absl::StatusOr<std::string> JsonToWire(std::string_view json,
                                       const google::protobuf::Message& prototype);

}  // namespace kvorum::etcd
