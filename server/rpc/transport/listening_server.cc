#include "server/rpc/transport/listening_server.h"

#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include "server/base/status_macros.h"
#include "server/net/listening_sockets.h"
#include "server/rpc/transport/callers.h"
#include "server/rpc/transport/transport_options.h"

namespace kvorum::rpc {
namespace {

// gRPC sets no options on a connection that it has not accepted itself.
void SetSocketOptions(int fd) {
  const int no_delay = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &no_delay, sizeof(no_delay));
  // This timeout also resets a live peer whose window stays full, so it must not be shorter than
  // the silence that keepalive allows.
  const int timeout_ms = kKeepaliveTimeMs + kKeepaliveTimeoutMs;
  ::setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof(timeout_ms));
  // A keepalive ping waits behind all data in the socket. Without this limit that is several MiB,
  // which a busy subscriber cannot read before the ping times out. Data in flight does not count.
  const int unsent_bytes = 128 << 10;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &unsent_bytes, sizeof(unsent_bytes));
}

// Hands connections to a server that is about to be built.
ConnectionAcceptor::Handler HandOver(grpc::ServerBuilder& builder,
                                     const ListeningServer::Options& options,
                                     std::shared_ptr<grpc::ServerCredentials> credentials) {
  using Builder = grpc::ServerBuilder::experimental_type;
  std::shared_ptr<grpc::experimental::ExternalConnectionAcceptor> target =
      builder.experimental().AddExternalConnectionAcceptor(Builder::ExternalConnectionType::FROM_FD,
                                                           std::move(credentials));
  return [target = std::move(target), on_accepted = options.on_accepted](int fd) {
    on_accepted(fd);
    SetSocketOptions(fd);
    grpc::experimental::ExternalConnectionAcceptor::NewConnectionParameters connection;
    connection.fd = fd;
    connection.listener_fd = fd;  // gRPC 1.83 rejects -1, but does not use the descriptor
    target->HandleNewConnection(&connection);
  };
}

// Records a new connection. Closes it and returns false if it lacks the required TLS.
bool Screen(const ListeningServer::Options& options, int fd, bool is_tls) {
  Security& security = *options.security;
  if (!security.has_tls()) {
    return true;
  }
  is_tls ? security.NoteTls(options.kind, fd)
         : security.NotePlaintext(options.kind, PeerAddressOf(fd));
  const bool is_allowed = is_tls || security.settings().accepts_plaintext();
  if (!is_allowed) {
    ::close(fd);
  }
  return is_allowed;
}

ConnectionAcceptor::Sorted SortedHandlers(grpc::ServerBuilder& builder,
                                          const ListeningServer::Options& options) {
  const auto screened = [&options](bool is_tls, ConnectionAcceptor::Handler next) {
    return [options, is_tls, next = std::move(next)](int fd) {
      Screen(options, fd, is_tls) ? next(fd) : void();
    };
  };
  ConnectionAcceptor::Handler plaintext;
  if (options.security->settings().accepts_plaintext()) {
    plaintext = HandOver(builder, options, PlaintextServerCredentials());
  }
  return {
      .tls = screened(true, HandOver(builder, options, options.security->ServerTls(options.kind))),
      .plaintext = screened(false, std::move(plaintext))};
}

}  // namespace

absl::StatusOr<std::unique_ptr<ListeningServer>> ListeningServer::Start(
    grpc::ServerBuilder& builder, const Options& options) {
  const std::string name(ListenerName(options.kind));
  KVORUM_ASSIGN_OR_RETURN(ListeningSockets sockets, ListeningSockets::Open(name, options.address));
  ConnectionAcceptor::Sorted handlers;
  if (options.security->has_tls()) {
    handlers = SortedHandlers(builder, options);
  } else {
    handlers.plaintext = HandOver(builder, options, PlaintextServerCredentials());
  }
  handlers.kafka = options.kafka;
  if (options.peer != nullptr) {
    handlers.peer = [options](int fd, bool is_tls) {
      Screen(options, fd, is_tls) ? options.peer(fd, is_tls) : void();
    };
  }
  if (options.checks_addresses) {
    handlers.admits = [security = options.security](int fd) {
      return security->gate().Admits(AddressOf(PeerUriOf(fd)));
    };
  }
  std::unique_ptr<ListeningServer> server(new ListeningServer);
  server->port_ = sockets.port();
  server->server_ = builder.BuildAndStart();
  if (server->server_ == nullptr) {
    return absl::UnavailableError(fmt::format("{}: cannot start the gRPC server", name));
  }
  server->acceptor_ = std::make_unique<ConnectionAcceptor>(name, std::move(sockets), options.limits,
                                                           std::move(handlers));
  return server;
}

ListeningServer::~ListeningServer() { Shutdown(std::chrono::system_clock::now()); }

void ListeningServer::Shutdown(std::chrono::system_clock::time_point deadline) {
  acceptor_.reset();
  if (server_ != nullptr) {
    server_->Shutdown(deadline);
  }
}

}  // namespace kvorum::rpc
