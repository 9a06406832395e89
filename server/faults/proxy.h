#pragma once

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/generic/generic_stub.h>

#include <atomic>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/faults/interceptor.h"
#include "server/rpc/compat/callback_threads.h"
#include "server/rpc/transport/listening_server.h"

namespace kvorum::faults {

// Listens in place of one controller listener and forwards every gRPC call through an Interceptor.
// It treats each call as two byte streams with one message in flight in each, so flow control works
// end to end. Destroying it closes the port and all connections. Owned by FaultInjector. Calls run
// on gRPC's callback threads.
class Proxy final : private grpc::CallbackGenericService {
 public:
  // Starts to forward to `target` (host:port). Returns Unavailable if `listener` cannot be bound.
  static absl::StatusOr<std::unique_ptr<Proxy>> Start(const rpc::ListeningServer::Options& listener,
                                                      const std::string& target, TapMaker make_tap);
  ~Proxy() override;
  Proxy(const Proxy&) = delete;
  Proxy& operator=(const Proxy&) = delete;

 private:
  class Call;

  Proxy(const std::string& target, TapMaker make_tap);

  grpc::ServerGenericBidiReactor* CreateReactor(
      grpc::GenericCallbackServerContext* context) override;

  rpc::CallbackThreads threads_;
  const TapMaker make_tap_;
  grpc::GenericStub stub_;
  std::atomic<bool> is_closing_ = false;
  std::unique_ptr<rpc::ListeningServer> server_;
};

}  // namespace kvorum::faults
