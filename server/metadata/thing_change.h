#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "kvorum/v1/maintenance.pb.h"
#include "kvorum/v1/record.pb.h"

namespace kvorum {

struct Caller;

// Returns the name of the topic with this 16-byte id.
using TopicNameOf = absl::FunctionRef<std::string(const std::string& topic_id)>;

// Describes the effect of `record` for readers of the log. The result has only names, never values
// or secrets. `kind` is unset if the record changes nothing that users see.
v1::ThingChange DescribeChange(const v1::MetadataRecord& record, TopicNameOf topic_name);

// Formats a change for the process log. Names are untrusted, so they are quoted to keep them from
// injecting lines or fields. For example:
//   set credential name="bob" mechanism=SHA_256
std::string ToLogText(const v1::ThingChange& change);
// Formats a caller as principal="User:alice" address="10.0.0.7". Both are empty for nullptr.
std::string ToLogText(const Caller* caller);

}  // namespace kvorum
