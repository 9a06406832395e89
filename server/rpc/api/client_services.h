#pragma once

#include <grpcpp/impl/service_type.h>

#include <set>
#include <string>

#include "server/rpc/api/unary_call.h"

namespace kvorum::rpc {

// All services of the schema whose requests the node answers (protos/schema_lists.cmake). To gRPC
// they are one: it finds a method by its path. Owned by GrpcServer; called by gRPC's threads.
class ClientServices final : public grpc::Service {
 public:
  explicit ClientServices(UnaryCalls& calls);

  // As reflection tells them.
  static std::set<std::string> Names();
};

}  // namespace kvorum::rpc
