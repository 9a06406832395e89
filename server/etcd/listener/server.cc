#include "server/etcd/listener/server.h"

#include "server/etcd/gateway/gateway.h"

namespace kvorum::etcd {

Server::Server(const Options& options)
    : max_request_bytes_(options.max_request_bytes),
      http_({.name = "etcd",
             .security = options.security,
             .certificates = options.certificates,
             .max_connections = options.max_connections,
             .max_connections_setting = "client-max-connections",
             .releases_port = true,  // a refused client tries another member at once
             .budgets = options.budgets,
             .limits = options.limits,
             .on_first_expiry = options.on_first_expiry}) {}

absl::Status Server::Listen(const std::string& address, Service& service) {
  gateway_ = std::make_unique<Gateway>(service, max_request_bytes_);
  return http_.Listen(address, *gateway_);
}

}  // namespace kvorum::etcd
