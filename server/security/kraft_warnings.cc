#include "server/security/kraft_warnings.h"

#include <algorithm>

namespace kvorum {
namespace {

bool Lists(const std::vector<std::string>& names, std::string_view name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

}  // namespace

bool IsOpenToAnonymous(const SecuritySettings& settings) {
  return settings.kraft->admits_anonymous() &&
         (settings.authorization == AuthorizationMode::kOff ||
          settings.kafka.allows_everyone_if_no_acl ||
          Lists(settings.kafka.super_users, "User:ANONYMOUS"));
}

std::vector<std::string> FindKraftWarnings(const SecuritySettings& settings) {
  const KraftSecurity& kraft = *settings.kraft;
  std::vector<std::string> warnings;
  if (IsOpenToAnonymous(settings)) {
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
  if (kraft.uses_sasl() && !kraft.uses_tls()) {
    warnings.emplace_back("passwords cross the network unencrypted. Use SASL_SSL");
  }
  if (kraft.uses_sasl() && kraft.uses_tls() && !kraft.own.stores->checks_host_names) {
    warnings.emplace_back(
        "controllers send their password to any host that has a trusted certificate. Set "
        "ssl.endpoint.identification.algorithm=https");
  }
  return warnings;
}

}  // namespace kvorum
