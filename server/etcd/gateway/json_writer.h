#pragma once

#include <google/protobuf/message.h>

#include <string>
#include <string_view>

namespace kvorum::etcd {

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
