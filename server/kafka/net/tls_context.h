#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/common/tls/certificate.h"
#include "client/common/tls/openssl_handles.h"
#include "server/security/certificate_folder.h"

namespace kvorum::kafka {

using SslHandle = std::unique_ptr<SSL, tls::Freer<&SSL_free>>;

enum class ClientCertificates { kIgnored, kOptional, kRequired };

// The server side of TLS on the Kafka listener. It follows the renewals of a CertificateFolder.
// Owned by KafkaListener; Kafka loop only.
class TlsContext {
 public:
  TlsContext(std::shared_ptr<const rpc::CertificateFolder> folder, ClientCertificates clients)
      : folder_(std::move(folder)), clients_(clients) {}

  // Returns the state for a new connection, or null if the certificates are unusable.
  SslHandle NewSession();
  // Returns a number that changes whenever the folder's files do.
  uint64_t Refresh();
  // Returns why a client's chain is no longer accepted, or an empty string.
  std::string FindRefusal(const std::vector<tls::Certificate>& chain, tls::Time now) const;

 private:
  const std::shared_ptr<const rpc::CertificateFolder> folder_;
  const ClientCertificates clients_;
  std::unique_ptr<SSL_CTX, tls::Freer<&SSL_CTX_free>> context_;
  std::vector<tls::Certificate> authorities_;
  std::string stamp_;
  uint64_t version_ = 0;
};

// Returns the certificates that the client sent, the leaf first. It is empty if it sent none.
std::vector<tls::Certificate> ClientChain(const SSL& session);

// Describes OpenSSL's last error on this thread. Returns an empty string if the peer only closed
// the connection.
std::string ExplainTlsError(const SSL& session);

}  // namespace kvorum::kafka
