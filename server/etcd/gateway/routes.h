#pragma once

#include <google/protobuf/message.h>

#include <optional>
#include <string>
#include <string_view>

#include "server/etcd/api/call.h"

namespace kvorum::etcd {

// One method of etcd's API.
struct Route {
  std::string_view service;      // such as "etcdserverpb.KV"
  std::string_view name;         // such as "Range"
  std::string_view json_path;    // after "/v3/"; empty if there is none
  std::optional<Method> method;  // nullopt if Kvorum refuses it
  std::string_view advice = {};  // what to do instead of a refused method

  // These come from the schema, and only served methods have them.
  const google::protobuf::Message* request = nullptr;
  const google::protobuf::Message* response = nullptr;
  bool streams_requests = false;
  bool streams_responses = false;
};

// These return null for an unknown path.
const Route* FindGrpcRoute(std::string_view path);  // such as "/etcdserverpb.KV/Range"
const Route* FindJsonRoute(std::string_view path);  // such as "kv/range"

// Returns gRPC's error text for a path that FindGrpcRoute does not know.
std::string DescribeUnknownMethod(std::string_view path);

}  // namespace kvorum::etcd
