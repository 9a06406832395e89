#pragma once

#include <google/protobuf/util/json_util.h>

namespace kvorum {

// Returns the options of the programs' JSON output: field names as in the schema, and fields that
// have their default value included.
inline google::protobuf::util::JsonPrintOptions JsonOutputOptions() {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  options.always_print_fields_with_no_presence = true;
#else
  options.always_print_primitive_fields = true;
#endif
  return options;
}

}  // namespace kvorum
