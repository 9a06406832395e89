#pragma once

#include <cstdint>

namespace kvorum::rpc {

// Process-wide settings of gRPC, protobuf and Abseil. Once, at the start of main.
void SetUpLibraries();

// That gRPC has told of, since then. Any thread.
int64_t TlsHandshakeFailures();

}  // namespace kvorum::rpc
