#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "client/common/tls/stores.h"

namespace kvorum::kafka {

// Reads the client.properties with which the controller connects to brokers. An error contains no
// value from it.
absl::StatusOr<tls::Credentials> ReadClientConfig(const std::string& path);

// Returns the number of the security protocol, as in v1::Endpoint.
inline int32_t ProtocolOf(const tls::Credentials& credentials) {
  return (credentials.stores.has_value() ? 1 : 0) + (credentials.login.has_value() ? 2 : 0);
}

}  // namespace kvorum::kafka
