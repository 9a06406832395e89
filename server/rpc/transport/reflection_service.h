#pragma once

#include <google/protobuf/descriptor.h>

#include <string>
#include <vector>

#include "grpc/reflection/v1alpha/reflection.grpc.pb.h"

namespace kvorum::rpc {

namespace reflection = grpc::reflection::v1alpha;

// Describes the services of a listener to tools (grpcurl, Postman). A replacement for gRPC's own
// plugin, which is synchronous: its threads poll beside the callback threads, and every event then
// costs a hand-over between them. Owned by GrpcServer; called by gRPC's threads.
class ReflectionService final : public reflection::ServerReflection::CallbackService {
 public:
  // `services`: the full names of ours that are registered beside it. It adds health, and itself as
  // grpc.reflection.v1 and v1alpha.
  explicit ReflectionService(std::vector<std::string> services);

  grpc::ServerBidiReactor<reflection::ServerReflectionRequest,
                          reflection::ServerReflectionResponse>*
  ServerReflectionInfo(grpc::CallbackServerContext* context) override;

  // The answer to one question.
  reflection::ServerReflectionResponse Answer(
      const reflection::ServerReflectionRequest& request) const;

 private:
  class Reactor;

  std::vector<std::string> services_;
  google::protobuf::DescriptorPool pool_;  // all that is compiled in, and grpc.reflection.v1
};

}  // namespace kvorum::rpc
