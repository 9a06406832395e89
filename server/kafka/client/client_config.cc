#include "server/kafka/client/client_config.h"

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/kafka/properties/listener_security.h"

namespace kvorum::kafka {

absl::StatusOr<tls::Credentials> ReadClientConfig(const std::string& path) {
  KVORUM_ASSIGN_OR_RETURN(tls::Credentials config, ReadClientCredentials(path, LoginUse::kSasl));
  // The address comes from a registration, so PLAIN could give the password to any broker
  // principal.
  if (config.login.has_value() && config.login->mechanism == "PLAIN" &&
      !(config.stores.has_value() && config.stores->checks_host_names)) {
    return InvalidRequest(path + ": PLAIN needs SASL_SSL with host name verification");
  }
  return config;
}

}  // namespace kvorum::kafka
