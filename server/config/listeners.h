#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "server/config/host_port.h"
#include "server/config/server_config.h"

namespace kvorum {

template <typename Address>
struct NamedListener {
  std::string_view name;  // of its setting
  Address* address;       // points into the configuration
};

// Returns every listener that `config` turns on.
template <typename Config>
auto ListenersIn(Config& config) {
  using Address = std::remove_reference_t<decltype((config.client_listener))>;
  std::vector<NamedListener<Address>> listeners;
  if (config.http_listener.has_value()) {
    listeners.push_back({"http-listener", &*config.http_listener});
  }
  listeners.push_back({"client-listener", &config.client_listener});
  listeners.push_back({"controller-listener", &config.controller_listener});
  if (config.kafka_listener.has_value()) {
    listeners.push_back({"kafka-listener", &*config.kafka_listener});
  }
  if (config.etcd_listener.has_value()) {
    listeners.push_back({"etcd-listener", &*config.etcd_listener});
  }
  return listeners;
}

// Returns a free port, or 0 if there is none. The port stays reserved until the process exits, even
// while nothing listens on it.
uint16_t ReservePort();

// Returns `config` with a reserved port for each listener whose port is 0.
ServerConfig WithFreePorts(ServerConfig config);

// Return the addresses that this node advertises to clients and to other controllers.
HostPort ClientEndpoint(const ServerConfig& config);
HostPort ControllerEndpoint(const ServerConfig& config);
// Returns the address advertised to Kafka brokers, or nullopt without a Kafka listener.
std::optional<HostPort> KafkaEndpoint(const ServerConfig& config);
// Returns the address advertised to etcd's clients, or nullopt without an etcd listener.
std::optional<HostPort> EtcdEndpoint(const ServerConfig& config);

// Returns true if the etcd listener uses TLS.
bool EtcdHasTls(const ServerConfig& config);
// Returns the URL that MemberList reports for this node, such as "https://host:2379", or an empty
// string without an etcd listener.
std::string EtcdUrl(const ServerConfig& config);

// Returns true if Kafka's protocol shares its address with the controllers' gRPC.
inline bool SharesKafkaPort(const ServerConfig& config) {
  return config.kafka_listener == config.controller_listener &&
         config.controller_listener.port != 0;
}

// Returns the host names under which this node can be reached.
std::vector<std::string> NamesOf(const ServerConfig& config);

}  // namespace kvorum
