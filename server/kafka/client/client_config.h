#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum::kafka {

// How the controller connects to Kafka brokers as their client. The default is plaintext.
struct ClientConfig {
  bool uses_tls = false;
  bool verifies_host = true;
  std::string truststore;  // a PEM file; empty: the system's authorities
  std::string keystore;    // a PEM file with a key and its chain; empty: no client certificate
  std::string key_password;
  std::string mechanism;  // empty: no SASL
  std::string user;
  std::string password;

  // Returns the number of the security protocol, as in v1::Endpoint.
  int32_t protocol() const { return (uses_tls ? 1 : 0) + (mechanism.empty() ? 0 : 2); }
};

// Parses a Kafka client.properties. An error contains no value from it.
absl::StatusOr<ClientConfig> ParseClientConfig(std::string_view text);
absl::StatusOr<ClientConfig> ReadClientConfig(const std::string& path);

}  // namespace kvorum::kafka
