#include "server/security/tls_context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

#include <memory>
#include <set>
#include <string_view>

#include "client/common/tls/openssl_handles.h"

namespace kvorum {
namespace {

using ContextHandle = std::unique_ptr<SSL_CTX, tls::Freer<&SSL_CTX_free>>;
int RefuseOnlyWeak(int /*is_verified*/, X509_STORE_CTX* store) {
  const int error = X509_STORE_CTX_get_error(store);
  const bool is_weak = error == X509_V_ERR_EE_KEY_TOO_SMALL ||
                       error == X509_V_ERR_CA_KEY_TOO_SMALL || error == X509_V_ERR_CA_MD_TOO_WEAK;
  return is_weak ? 0 : 1;
}

// Advances the handshake as far as the peer's data allows. Returns why it failed, or an empty
// string.
std::string Advance(SSL* end) {
  const int error = SSL_get_error(end, SSL_do_handshake(end));
  if (error == SSL_ERROR_NONE || error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) {
    return "";
  }
  const bool is_refusal = ERR_GET_REASON(ERR_peek_error()) == SSL_R_CERTIFICATE_VERIFY_FAILED;
  const std::string reason = TakeTlsError();
  return is_refusal ? X509_verify_cert_error_string(SSL_get_verify_result(end)) : reason;
}

// Adds the issuers of a lone certificate. Otherwise OpenSSL does so in every handshake, and
// verifies their signatures. That remains if two CAs share a name, because its choice between them
// depends on the time.
void CompleteChain(SSL_CTX* context, const tls::Identity& identity) {
  std::set<std::string_view> names;
  for (const tls::Certificate& authority : identity.authorities) {
    names.insert(authority.subject);
  }
  if (identity.chain.size() == 1 && names.size() == identity.authorities.size()) {
    SSL_CTX_build_cert_chain(context, SSL_BUILD_CHAIN_FLAG_IGNORE_ERROR);
    ERR_clear_error();
  }
}

}  // namespace

std::string TakeTlsError() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "OpenSSL gives no reason";
}

std::string UseIdentity(SSL_CTX* context, const tls::Identity& identity) {
  ERR_clear_error();
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  bool is_ok = SSL_CTX_use_certificate(context, identity.leaf().parsed.get()) == 1 &&
               SSL_CTX_use_PrivateKey(context, tls::ReadKey(identity.key_pem).get()) == 1;
  for (size_t i = 1; is_ok && i < identity.chain.size(); ++i) {
    is_ok = SSL_CTX_add1_chain_cert(context, identity.chain[i].parsed.get()) == 1;
  }
  X509_STORE* store = SSL_CTX_get_cert_store(context);
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_TRUSTED_FIRST);
  for (const tls::Certificate& authority : identity.authorities) {
    is_ok = is_ok && X509_STORE_add_cert(store, authority.parsed.get()) == 1;
  }
  if (!is_ok) {
    return TakeTlsError();
  }
  CompleteChain(context, identity);
  return "";
}

bool PresentIdentity(SSL* session, const tls::Identity& identity) {
  SSL_certs_clear(session);  // a key of another type would stay beside the new one
  bool is_ok = SSL_use_certificate(session, identity.leaf().parsed.get()) == 1 &&
               SSL_use_PrivateKey(session, tls::ReadKey(identity.key_pem).get()) == 1;
  for (size_t i = 1; is_ok && i < identity.chain.size(); ++i) {
    is_ok = SSL_add1_chain_cert(session, identity.chain[i].parsed.get()) == 1;
  }
  ERR_clear_error();
  return is_ok;
}

std::vector<tls::Certificate> PeerChainOf(const SSL* connection) {
  std::vector<tls::Certificate> certificates;
  X509* leaf = SSL_get0_peer_certificate(connection);
  if (leaf != nullptr && SSL_is_server(connection) == 1) {
    certificates.push_back(tls::CertificateOf(leaf));  // on a server, the chain excludes the leaf
  }
  const STACK_OF(X509)* chain = SSL_get_peer_cert_chain(connection);
  for (int i = 0; i < sk_X509_num(chain); ++i) {  // the count is -1 for null
    certificates.push_back(tls::CertificateOf(sk_X509_value(chain, i)));
  }
  ERR_clear_error();
  return certificates;
}

std::string FindHandshakeFault(const tls::Identity& identity) {
  const ContextHandle context(SSL_CTX_new(TLS_method()));
  if (context == nullptr) {
    return TakeTlsError();
  }
  if (std::string fault = UseIdentity(context.get(), identity); !fault.empty()) {
    return fault;
  }
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
                     &RefuseOnlyWeak);
  const SslHandle client(SSL_new(context.get()));
  const SslHandle server(SSL_new(context.get()));
  BIO* client_end = nullptr;
  BIO* server_end = nullptr;
  if (client == nullptr || server == nullptr ||
      BIO_new_bio_pair(&client_end, 0, &server_end, 0) != 1) {
    return TakeTlsError();
  }
  SSL_set_bio(client.get(), client_end, client_end);
  SSL_set_bio(server.get(), server_end, server_end);
  SSL_set_connect_state(client.get());
  SSL_set_accept_state(server.get());
  // A round moves at most 17 KiB in each direction, and OpenSSL refuses chains over 100 KiB.
  constexpr int kMaxRounds = 32;
  for (int round = 0; round < kMaxRounds; ++round) {
    for (SSL* end : {client.get(), server.get()}) {
      if (std::string fault = Advance(end); !fault.empty()) {
        return fault;
      }
    }
    if (SSL_is_init_finished(client.get()) == 1 && SSL_is_init_finished(server.get()) == 1) {
      ERR_clear_error();
      return "";
    }
  }
  return "the handshake does not complete";
}

}  // namespace kvorum
