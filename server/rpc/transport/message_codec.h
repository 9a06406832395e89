#pragma once

#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/support/byte_buffer.h>

#include <string_view>

#include "absl/status/statusor.h"
#include "server/base/status_macros.h"

namespace kvorum::rpc {

// A service whose listed methods receive raw bytes, so that it can explain why a request is
// malformed.
template <typename Service, template <typename> class... Methods>
struct RawMethodsOf {
  using Type = Service;
};
template <typename Service, template <typename> class First, template <typename> class... Rest>
struct RawMethodsOf<Service, First, Rest...> {
  using Type = First<typename RawMethodsOf<Service, Rest...>::Type>;
};
template <typename Service, template <typename> class... Methods>
using RawMethods = typename RawMethodsOf<Service, Methods...>::Type;

// Parses the request of a raw method, because gRPC rejects a malformed one without a message.
// Returns INVALID_REQUEST on failure, naming the field if it has invalid UTF-8. Clears `bytes`,
// which gRPC would otherwise keep until the call ends.
absl::Status ParseRequest(const grpc::ByteBuffer* bytes, google::protobuf::Message& request);
absl::Status ParseRequest(std::string_view bytes, google::protobuf::Message& request);

template <typename Request>
absl::StatusOr<Request> ParseRequest(const grpc::ByteBuffer* bytes) {
  Request request;
  KVORUM_RETURN_IF_ERROR(ParseRequest(bytes, request));
  return request;
}

void WriteResponse(const google::protobuf::Message& response, grpc::ByteBuffer* bytes);

}  // namespace kvorum::rpc
