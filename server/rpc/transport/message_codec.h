#pragma once

#include <grpcpp/impl/codegen/proto_utils.h>
#include <grpcpp/support/byte_buffer.h>

#include "absl/status/statusor.h"
#include "server/base/status_macros.h"

namespace kvorum::rpc {

// A service whose named methods get bytes; it has no other way to say why it cannot read them.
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

// Reads a request of a raw method: gRPC itself would answer a malformed one with an empty status.
// INVALID_REQUEST, with the field whose text is not UTF-8 if that is it. Empties `bytes`, which
// gRPC keeps until the call is over, but nobody reads again.
absl::Status ParseRequest(const grpc::ByteBuffer* bytes, google::protobuf::Message& request);

template <typename Request>
absl::StatusOr<Request> ParseRequest(const grpc::ByteBuffer* bytes) {
  Request request;
  KVORUM_RETURN_IF_ERROR(ParseRequest(bytes, request));
  return request;
}

void WriteResponse(const google::protobuf::Message& response, grpc::ByteBuffer* bytes);

}  // namespace kvorum::rpc
