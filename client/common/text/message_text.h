#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <string>
#include <vector>

#include "client/common/text/utf8.h"

namespace kvorum {

// Returns the path of the first string in `message` that is not UTF-8, such as
// "operations.put_entry.key", or an empty string if there is none. This also works on a message
// that failed to parse because of such a string.
inline std::string FindBadText(const google::protobuf::Message& message) {
  using google::protobuf::FieldDescriptor;
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  std::vector<const FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  for (const FieldDescriptor* field : fields) {
    const bool is_text = field->type() == FieldDescriptor::TYPE_STRING;
    if (!is_text && field->type() != FieldDescriptor::TYPE_MESSAGE) {
      continue;
    }
    const int count = field->is_repeated() ? reflection.FieldSize(message, field) : 1;
    for (int i = 0; i < count; ++i) {
      std::string scratch;
      if (is_text) {
        const std::string& text =
            field->is_repeated()
                ? reflection.GetRepeatedStringReference(message, field, i, &scratch)
                : reflection.GetStringReference(message, field, &scratch);
        if (!IsUtf8(text)) {
          return std::string(field->name());
        }
        continue;
      }
      const std::string inner =
          FindBadText(field->is_repeated() ? reflection.GetRepeatedMessage(message, field, i)
                                           : reflection.GetMessage(message, field));
      if (!inner.empty()) {
        return std::string(field->name()) + "." + inner;
      }
    }
  }
  return "";
}

}  // namespace kvorum
