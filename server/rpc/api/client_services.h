#pragma once

#include <grpcpp/impl/service_type.h>

#include <set>
#include <string>

#include "server/rpc/api/unary_call.h"

namespace kvorum::rpc {

// Serves all services whose requests the node answers (protos/schema_lists.cmake). They are
// registered as one service, because gRPC finds a method by its path. Owned by GrpcServer; called
// on gRPC's threads.
class ClientServices final : public grpc::Service {
 public:
  // The controller listener gets only the methods that followers forward.
  ClientServices(UnaryCalls& calls, ListenerKind listener);

  // Returns the service names for reflection.
  static std::set<std::string> Names();
};

}  // namespace kvorum::rpc
