#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <utility>

#include "client/common/tls/identity.h"
#include "client/common/tls/openssl_handles.h"
#include "server/config/security_settings.h"
#include "server/security/certificate_folder.h"
#include "server/security/tls_context.h"

namespace kvorum::kafka {

// The server side of TLS on the Kafka listener. It follows the renewals of a CertificateFolder.
// Owned by KafkaListener; Kafka loop only.
class TlsContext {
 public:
  TlsContext(std::shared_ptr<const CertificateFolder> folder, ClientCertificates clients)
      : folder_(std::move(folder)), clients_(clients) {}

  // Returns the state for a new connection, or null if the certificates are unusable.
  SslHandle NewSession();

 private:
  void Load();

  const std::shared_ptr<const CertificateFolder> folder_;
  const ClientCertificates clients_;
  std::shared_ptr<const tls::Identity> identity_;  // that Load used last
  std::unique_ptr<SSL_CTX, tls::Freer<&SSL_CTX_free>> context_;
};

// Describes OpenSSL's last error on this thread. Returns an empty string if the peer only closed
// the connection.
std::string ExplainTlsError(const SSL& session);

}  // namespace kvorum::kafka
