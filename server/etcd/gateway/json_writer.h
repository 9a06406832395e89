#pragma once

#include <google/protobuf/descriptor.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::etcd {

// Turns a serialized message into one JSON object in protobuf's mapping, with the fields' original
// names. Unlike protobuf's own printer, it takes the message in parts, so that a long list is never
// in memory at once.
class JsonObjectWriter {
 public:
  // Starts a message of `size` bytes. The object is closed when that many have been added.
  void Begin(const google::protobuf::Descriptor& type, size_t size, std::string& out);
  // Returns false if `part` does not fit the type. A part ends after a field, or after the length
  // of a nested message. The elements of a list must be adjacent, and not packed.
  bool Add(std::string_view part, std::string& out);

 private:
  struct OpenObject {
    const google::protobuf::Descriptor* type = nullptr;
    size_t end = 0;  // as a position in the whole message
    const google::protobuf::FieldDescriptor* last = nullptr;
  };

  void AppendName(const google::protobuf::FieldDescriptor& field, std::string& out);
  void CloseObjects(size_t position, std::string& out);

  std::vector<OpenObject> open_;
  size_t added_bytes_ = 0;
};

// Appends `text` as a quoted JSON string.
void AppendJsonString(std::string_view text, std::string& out);

}  // namespace kvorum::etcd
