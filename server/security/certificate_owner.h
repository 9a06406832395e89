#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "client/common/tls/certificate.h"
#include "server/base/ids.h"
#include "server/config/security_settings.h"
#include "server/security/validity.h"

namespace kvorum::rpc {

// Whose a certificate is. A value.
struct CertificateOwner {
  std::string principal;  // "User:alice"
  bool is_super_user = false;
  std::optional<BrokerId> broker_id;  // it is this broker
  bool is_controller = false;
  std::optional<NodeId> node_id;  // that controller; absent: all of them share one certificate
  Validity validity;
};

// What the settings make of `certificate`, or why it names nobody. One field counts, whatever the
// others say: who may choose some of them must not choose who he is.
Reading<CertificateOwner> OwnerOf(const tls::Certificate& certificate,
                                  const SecuritySettings& settings);

}  // namespace kvorum::rpc
