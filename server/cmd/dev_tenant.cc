#include "server/cmd/dev_tenant.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <memory>
#include <optional>

#include "client/controller_client.h"
#include "server/base/errors.h"
#include "server/cmd/dev_cluster.h"

namespace kvorum {

absl::Status EnableDevEtcd(LoadedConfig& loaded) {
  constexpr uint16_t kEtcdPort = 2379;
  ServerConfig& config = loaded.config;
  if (config.security.has_tls()) {
    return InvalidRequest(
        "--etcd creates a tenant for anonymous clients, so it does not support TLS; set "
        "etcd-listener instead, and run `kvorumctl tenant create`");
  }
  if (!config.etcd_listener.has_value()) {
    config.etcd_listener = HostPort{"127.0.0.1", kEtcdPort};
  }
  return ValidateRelations(config);
}

std::string CreateDevTenant(const std::vector<ServerConfig>& nodes) {
  std::vector<std::string> endpoints;
  std::vector<std::string> etcd_endpoints;
  for (const ServerConfig& node : nodes) {
    endpoints.push_back(FromThisMachine(node.client_listener).ToString());
    etcd_endpoints.push_back(FromThisMachine(node.etcd_listener.value()).ToString());
  }
  client::ControllerClient controllers(
      std::make_shared<client::Endpoints>(endpoints, std::nullopt, client::MemberDiscovery::kOff),
      client::ControllerClientOptions{.timeout = std::chrono::seconds(20)});
  v1::CreateTenantRequest request;
  request.set_name("dev");
  request.add_bindings()->set_principal("User:ANONYMOUS");
  const auto created = controllers.CreateTenant(request);
  if (!created.ok() && created.error().reason != v1::DUPLICATE_RESOURCE) {
    // The controllers keep running, because the remedy may be a command for them.
    return fmt::format("The tenant dev could not be created, so etcd's clients are refused: {}\n",
                       created.error().message);
  }
  return fmt::format(
      "etcd's API serves the tenant dev without a login:\n"
      "  etcdctl --endpoints {} put greeting hello\n"
      "  curl http://{}/v3/kv/range -d '{{\"key\": \"Z3JlZXRpbmc=\"}}'\n",
      fmt::join(etcd_endpoints, ","), etcd_endpoints.front());
}

}  // namespace kvorum
