#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "kvorum/v1/maintenance.pb.h"
#include "kvorum/v1/record.pb.h"

namespace kvorum {

struct Caller;

// The name of the topic with this id, of 16 bytes.
using TopicNameOf = absl::FunctionRef<std::string(const std::string& topic_id)>;

// What `record` does to which thing, for who reads the log: names only, no value, key or secret.
// `kind` is unset if it changes nothing that people know.
v1::ThingChange DescribeChange(const v1::MetadataRecord& record, TopicNameOf topic_name);

// Who asked for what, for lines of the process's log. Names are anybody's: each is quoted, so that
// none ends the line or begins a word of it.
//   set credential name="bob" mechanism=SHA_256
std::string ToLogText(const v1::ThingChange& change);
//   principal="User:alice" address="10.0.0.7"; empty ones where nobody is known (nullptr).
std::string ToLogText(const Caller* caller);

// For the ChangeOf of a domain.
v1::ThingChange MakeChange(v1::ThingKind kind, v1::ThingChange::Effect effect, std::string name);

}  // namespace kvorum
