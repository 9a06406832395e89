#pragma once

#include <grpcpp/impl/service_type.h>

#include "server/rpc/peer/raft_service.h"

namespace kvorum::rpc {

// Offers RaftService through gRPC's library, to callers whose connection does not announce a
// controller. Those are tools such as grpcurl, controllers of 0.6.0, and proxies that terminate
// HTTP/2 or TLS. `service` must outlive this object.
class RaftLibraryService final : public grpc::Service {
 public:
  explicit RaftLibraryService(const RaftService& service);
};

}  // namespace kvorum::rpc
