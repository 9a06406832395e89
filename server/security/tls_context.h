#pragma once

#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <vector>

#include "client/common/tls/identity.h"
#include "client/common/tls/openssl_handles.h"

namespace kvorum {

using SslHandle = std::unique_ptr<SSL, tls::Freer<&SSL_free>>;

// Returns the first OpenSSL error of this thread, and clears all of them.
std::string TakeTlsError();

// Configures `context` to present `identity` and trust its CAs, with TLS 1.2 or later and without
// session resumption. The caller sets the verify mode. Returns OpenSSL's objection, or an empty
// string.
std::string UseIdentity(SSL_CTX* context, const tls::Identity& identity);

// Makes one connection present `identity` instead of its context's. The trusted CAs stay the same.
bool PresentIdentity(SSL* session, const tls::Identity& identity);

// Returns the certificates that the peer sent, leaf first, or an empty vector if it sent none.
std::vector<tls::Certificate> PeerChainOf(const SSL* connection);

// Runs a mutual TLS handshake in memory with `identity` on both ends. Returns why it failed, for
// example because a key or signature is too weak, or an empty string. It ignores trust, validity
// periods and usages, which tls::VerifyPeer checks.
std::string FindHandshakeFault(const tls::Identity& identity);

}  // namespace kvorum
