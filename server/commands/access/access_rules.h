#pragma once

#include <google/protobuf/descriptor.h>

#include <string>

#include "absl/status/status.h"
#include "kvorum/v1/access.pb.h"

namespace kvorum {

// The `access` option of a method in the schema (protos/kvorum/v1/access.proto).
struct MethodAccess {
  std::string method;  // "TopicService/CreateTopics"
  v1::AccessRule rule;
};

// Returns OK if every API method declares its required permissions, or an error that lists those
// that do not. A controller must not start after an error.
absl::Status CheckAccessRules();

// Returns the rule of the method that takes `request`. REQUIRES: the method exists and has a rule.
MethodAccess FindMethodAccess(const google::protobuf::Descriptor& request);

template <typename Request>
const MethodAccess& AccessOf() {
  static const MethodAccess& access = *new MethodAccess(FindMethodAccess(*Request::descriptor()));
  return access;
}

}  // namespace kvorum
