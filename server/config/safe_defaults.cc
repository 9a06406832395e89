#include "server/config/safe_defaults.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "server/base/errors.h"
#include "server/config/listeners.h"

namespace kvorum {

void ChooseUnsetListeners(LoadedConfig& loaded) {
  ServerConfig& config = loaded.config;
  const auto choose = [&](const char* name, HostPort& listener, bool is_advertised) {
    if (loaded.sources.contains(name)) {
      return;
    }
    if (is_advertised || !config.security.accepts_plaintext()) {
      listener.host = "0.0.0.0";
    } else {
      config.loopback_by_default.emplace_back(name);
    }
  };
  choose("client-listener", config.client_listener, config.client_advertised.has_value());
  choose("controller-listener", config.controller_listener,
         config.controller_advertised.has_value());
  if (config.observer) {  // no controller connects to an observer
    std::erase(config.loopback_by_default, "controller-listener");
  }
}

absl::Status CheckListenersReach(const ServerConfig& config,
                                 std::span<const HostPort> controllers) {
  std::vector<HostPort> all = config.quorum_bootstrap_servers;
  all.insert(all.begin(), controllers.begin(), controllers.end());
  const auto remote = std::ranges::find_if_not(all, &HostPort::is_loopback);
  if (config.loopback_by_default.empty() || remote == all.end()) {
    return absl::OkStatus();
  }
  std::string lines;
  for (const auto& [name, address] : ListenersIn(config)) {
    if (std::ranges::count(config.loopback_by_default, name) > 0) {
      lines +=
          fmt::format("{}`{} = \"0.0.0.0:{}\"`", lines.empty() ? "" : " and ", name, address->port);
    }
  }
  return InvalidRequest(
      fmt::format("an unset listener binds only loopback, but this cluster has a controller at {}. "
                  "To accept other machines, add {} to the settings. Without TLS, every host that "
                  "reaches those ports can read and change everything",
                  remote->ToString(), lines));
}

absl::Status CheckAuthorizationIsSet(const LoadedConfig& loaded) {
  if (loaded.config.security.accepts_plaintext() || loaded.sources.contains("authorization")) {
    return absl::OkStatus();
  }
  return InvalidRequest(
      "TLS is required, so authorization must be set. Add `authorization = \"on\"` and super-users "
      "to enforce ACLs, `authorization = \"log\"` to prepare for that, or `authorization = "
      "\"off\"` to let every certificate that is not blocked do everything");
}

bool IsExposed(const ServerConfig& config) {
  return (!config.client_listener.is_loopback() || !config.controller_listener.is_loopback()) &&
         config.security.authorization != AuthorizationMode::kOn &&
         !config.security.trusted_network;
}

}  // namespace kvorum
