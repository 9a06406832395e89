#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "client/common/tls/certificate.h"
#include "server/base/ids.h"
#include "server/config/security_settings.h"

namespace kvorum {

// The identity and roles that a certificate grants.
struct CertificateOwner {
  std::string principal;        // "User:alice"
  std::string principal_alias;  // see Caller::principal_alias
  bool is_super_user = false;
  std::optional<BrokerId> broker_id;  // set if the owner is a broker
  bool is_controller = false;
  std::optional<NodeId> node_id;  // nullopt if all controllers share one certificate
};

// Returns the owner of `certificate` under `settings`, or why it has no valid principal. Only the
// configured field is used, so that a requester who controls other fields cannot choose an
// identity.
Reading<CertificateOwner> OwnerOf(const tls::Certificate& certificate,
                                  const SecuritySettings& settings);

// Returns true if `certificate` lacks the field from which OwnerOf takes the name.
bool NamesNobody(const tls::Certificate& certificate, const SecuritySettings& settings);

// OwnerOf for a client of the Kafka listener. With kafka-principal-mapping-rules, the principal is
// the one that Kafka derives, and it has no role.
Reading<CertificateOwner> KafkaOwnerOf(const tls::Certificate& certificate,
                                       const SecuritySettings& settings);

// Returns the roles that `settings` give to a certificate with this principal.
CertificateOwner OwnerOfPrincipal(std::string_view principal, const SecuritySettings& settings);

}  // namespace kvorum
