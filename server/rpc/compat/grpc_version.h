#pragma once

#include <grpcpp/grpcpp.h>

namespace kvorum::rpc {

// True for the gRPC of Debian 12 and 13, which runs callbacks on a fixed set of polling threads.
inline constexpr bool kIsGrpc151 = GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR == 51;

}  // namespace kvorum::rpc
