#include "server/kafka/properties/security_warnings.h"

namespace kvorum::kafka {

std::vector<std::string> FindSecurityWarnings(const SecuritySettings& settings) {
  std::vector<std::string> warnings;
  if (settings.is_open()) {
    warnings.emplace_back(
        "any client that can connect to the controller listener can change the metadata. Use SSL "
        "with ssl.client.auth=required, or SASL_SSL");
  } else if (settings.authorization == AuthorizationMode::kOff) {
    warnings.emplace_back(
        "any authenticated client can change the metadata and act as a controller. Set "
        "authorizer.class.name and super.users");
  } else if (settings.kafka.allows_everyone_if_no_acl) {
    warnings.emplace_back(
        "any authenticated client can act as a broker while the cluster resource has no ACL. Set "
        "allow.everyone.if.no.acl.found=false");
  }
  if (settings.needs_login() && !settings.has_tls()) {
    warnings.emplace_back("passwords cross the network unencrypted. Use SASL_SSL");
  }
  if (settings.needs_login() && !settings.checks_host_names()) {
    warnings.emplace_back(
        "controllers send their password to any host that has a trusted certificate. Set "
        "ssl.endpoint.identification.algorithm=https");
  }
  return warnings;
}

}  // namespace kvorum::kafka
