#include "server/etcd/listener/server.h"

#include "server/etcd/gateway/gateway.h"

namespace kvorum::etcd {

Server::Server(const Options& options)
    : max_request_bytes_(options.max_request_bytes),
      http_({.name = "etcd",
             .security = options.security,
             .certificates = options.certificates,
             .loops = options.loops,
             .max_connections = options.max_connections,
             .max_connections_setting = "client-max-connections",
             .releases_port = true,  // a refused client tries another member at once
             .budgets = options.budgets,
             .limits = options.limits,
             .on_first_expiry = options.on_first_expiry}) {}

absl::Status Server::Listen(const std::string& address, const std::vector<Service*>& services) {
  const std::shared_ptr<Budget> health_calls = Gateway::NewHealthBudget();
  std::vector<http::Handler*> handlers;
  for (Service* service : services) {
    gateways_.push_back(std::make_unique<Gateway>(*service, max_request_bytes_, health_calls));
    handlers.push_back(gateways_.back().get());
  }
  return http_.Listen(address, handlers);
}

}  // namespace kvorum::etcd
