#pragma once

#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/net/connection_acceptor.h"
#include "server/rpc/transport/security.h"

namespace kvorum::rpc {

// The two addresses that a controller listens on, host:port.
struct Listeners {
  std::string client;
  std::string controller;
  size_t client_max_connections = 0;
  // Set if Kafka's protocol shares the controllers' address. It receives those connections.
  ConnectionAcceptor::Handler kafka = nullptr;

  // If true, one server offers the services of both listeners.
  bool is_one_address() const { return client == controller && !client.ends_with(":0"); }
};

// A gRPC server and the acceptor of its connections. Main thread only.
class ListeningServer {
 public:
  struct Options {
    ListenerKind kind{};
    std::string address;  // host:port; port 0 picks a free port
    ConnectionLimits limits;
    std::shared_ptr<Security> security;
    std::function<void(int fd)> on_accepted = [](int) {};  // called before gRPC gets the socket
    ConnectionAcceptor::Handler kafka = nullptr;           // as in Listeners
    // If set, it receives the connections that announce a controller, instead of gRPC.
    std::function<void(int fd, bool is_tls)> peer = nullptr;
    bool checks_addresses = true;  // with the allow-list of `security`
  };
  // Starts the server in `builder`. If it cannot listen, returns Unavailable with the listener, the
  // address and the reason.
  static absl::StatusOr<std::unique_ptr<ListeningServer>> Start(grpc::ServerBuilder& builder,
                                                                const Options& options);
  ~ListeningServer();
  ListeningServer(const ListeningServer&) = delete;
  ListeningServer& operator=(const ListeningServer&) = delete;

  int port() const { return port_; }
  grpc::Server& grpc() { return *server_; }

  // Stops listening, rejects new calls, and cancels the calls that are still open at `deadline`.
  void Shutdown(std::chrono::system_clock::time_point deadline);

 private:
  ListeningServer() = default;

  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<ConnectionAcceptor> acceptor_;  // destroyed before the server is shut down
};

}  // namespace kvorum::rpc
