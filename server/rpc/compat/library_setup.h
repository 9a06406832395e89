#pragma once

#include <cstdint>

namespace kvorum::rpc {

// Process-wide settings of gRPC, protobuf and Abseil. Once, at the start of main.
void SetUpLibraries();

// Returns true if gRPC runs callbacks on the threads that poll its sockets. A server then needs a
// PollerWarmer.
bool HasPollingThreads();

// That gRPC has told of, since then. Any thread.
int64_t TlsHandshakeFailures();

}  // namespace kvorum::rpc
