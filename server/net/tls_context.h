#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/common/tls/identity.h"
#include "client/common/tls/openssl_handles.h"
#include "server/config/security_settings.h"
#include "server/security/certificate_folder.h"
#include "server/security/tls_context.h"

namespace kvorum::net {

// The TLS settings of one listener or client. It follows the renewals of a CertificateFolder, and
// must outlive its sessions. It is not thread-safe.
class TlsContext {
 public:
  struct Options {
    std::string listener;                             // the name of its setting, for the log
    std::shared_ptr<const CertificateFolder> folder;  // null on a listener without TLS
    ClientCertificates clients = ClientCertificates::kOptional;
    std::vector<std::string> protocols = {};  // for ALPN, the preferred one first
    // These explain a failed handshake in the terms of the listener's clients.
    std::string plaintext_error = "the peer sent plaintext, but this listener needs TLS";
    std::string no_certificate_error = "the peer sent no certificate";
    bool follows_go = false;  // see tls::VerifyClientAsGo
  };

  explicit TlsContext(Options options) : options_(std::move(options)) {}
  TlsContext(const TlsContext&) = delete;
  TlsContext& operator=(const TlsContext&) = delete;

  // Returns the state for a new connection, or null if the certificates are unusable. With
  // `follows_go`, it also trusts `own_authorities`, which must outlive its handshake.
  SslHandle NewSession(const std::vector<tls::Certificate>* own_authorities = nullptr);
  // Does the same for a connection to `host`. The caller must check the server's name, and its
  // chain too if the certificates follow Java's rules.
  SslHandle NewClientSession(const std::string& host);

 private:
  SslHandle NewHandle();
  void Load();

  Options options_;
  std::shared_ptr<const tls::Identity> identity_;  // that Load used last
  std::unique_ptr<SSL_CTX, tls::Freer<&SSL_CTX_free>> context_;
};

// Describes OpenSSL's last error on this thread. Returns an empty string if the peer only closed
// the connection. REQUIRES: a TlsContext created `session`.
std::string ExplainTlsError(const SSL& session);

}  // namespace kvorum::net
