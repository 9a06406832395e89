#include "server/config/listeners.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

namespace kvorum {
namespace {

constexpr size_t kMaxHostNameBytes = 256;

// Returns `advertised` if it is set, else `listener` with the host name in place of a wildcard.
HostPort Reachable(const std::optional<HostPort>& advertised, const HostPort& listener) {
  if (advertised.has_value()) {
    return *advertised;
  }
  HostPort endpoint = listener;
  if (char name[kMaxHostNameBytes] = {};
      endpoint.is_wildcard() && ::gethostname(name, sizeof(name) - 1) == 0) {
    endpoint.host = name;
  }
  return endpoint;
}

}  // namespace

// The socket stays open. Linux never assigns a bound port to a request for port 0, but a listener
// that names the port can share it with a socket that is not listening.
uint16_t ReservePort() {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) {
    return 0;
  }
  const int on = 1;
  sockaddr_in address{.sin_family = AF_INET};
  socklen_t size = sizeof(address);
  if (::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
      ::bind(fd, reinterpret_cast<sockaddr*>(&address), size) != 0 ||
      ::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size) != 0) {
    ::close(fd);
    return 0;
  }
  return ntohs(address.sin_port);
}

ServerConfig WithFreePorts(ServerConfig config) {
  for (const auto& [name, address] : ListenersIn(config)) {
    if (address->port == 0) {
      address->port = ReservePort();
    }
  }
  return config;
}

HostPort ClientEndpoint(const ServerConfig& config) {
  return Reachable(config.client_advertised, config.client_listener);
}

HostPort ControllerEndpoint(const ServerConfig& config) {
  return Reachable(config.controller_advertised, config.controller_listener);
}

std::optional<HostPort> KafkaEndpoint(const ServerConfig& config) {
  if (!config.kafka_listener.has_value()) {
    return std::nullopt;
  }
  return Reachable(config.kafka_advertised, *config.kafka_listener);
}

std::optional<HostPort> EtcdEndpoint(const ServerConfig& config) {
  if (!config.etcd_listener.has_value()) {
    return std::nullopt;
  }
  return Reachable(config.etcd_advertised, *config.etcd_listener);
}

bool EtcdHasTls(const ServerConfig& config) {
  return config.etcd_tls_directory.empty() ? config.security.has_tls()
                                           : config.etcd_tls_directory != "off";
}

std::string EtcdUrl(const ServerConfig& config) {
  const std::optional<HostPort> endpoint = EtcdEndpoint(config);
  if (!endpoint.has_value()) {
    return "";
  }
  return (EtcdHasTls(config) ? "https://" : "http://") + endpoint->ToString();
}

std::vector<std::string> NamesOf(const ServerConfig& config) {
  std::vector<std::string> names = {ClientEndpoint(config).host, ControllerEndpoint(config).host};
  if (config.http_listener.has_value()) {
    names.push_back(config.http_listener->host);
  }
  return names;
}

}  // namespace kvorum
