#pragma once

#include <grpcpp/grpcpp.h>

#include <cstdlib>
#include <string_view>

// gRPC has two ways to do I/O. In 1.51, the threads that poll the sockets also run the callbacks.
// Newer versions hand every event to the thread pool of their EventEngine, which costs several
// context switches per call. Version 1.83 can still be switched back. Other versions keep their
// defaults, because the switches are temporary and PollerWarmer depends on gRPC's internals.
#define KVORUM_IS_GRPC_151 (GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR == 51)
#define KVORUM_IS_GRPC_183 (GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR == 83)

namespace kvorum::rpc {

inline constexpr bool kIsGrpc151 = KVORUM_IS_GRPC_151;
inline constexpr bool kIsGrpc183 = KVORUM_IS_GRPC_183;
inline constexpr char kGrpcExperiments[] = "GRPC_EXPERIMENTS";

// Switches gRPC 1.83 to polling threads, unless GRPC_EXPERIMENTS is already set. Returns true if it
// has set that variable. Call it before the process first uses gRPC.
inline bool SelectPollingThreads() {
  return kIsGrpc183 && std::getenv(kGrpcExperiments) == nullptr &&
         ::setenv(kGrpcExperiments, "-event_engine_client,-event_engine_listener", 0) == 0;
}

// Returns true if callbacks run on polling threads. A server then needs a PollerWarmer.
inline bool HasPollingThreads() {
  const char* const value = std::getenv(kGrpcExperiments);
  const auto has = [experiments = std::string_view(value == nullptr ? "" : value)](
                       std::string_view name) { return experiments.find(name) != name.npos; };
  return kIsGrpc151 ||
         (kIsGrpc183 && (has("-event_engine_client") || has("-event_engine_listener") ||
                         has("-event_engine_callback_cq")));
}

}  // namespace kvorum::rpc
