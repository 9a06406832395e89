#include "server/kafka/net/tls_context.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include "client/common/tls/identity.h"
#include "server/base/log.h"

namespace kvorum::kafka {
namespace {

std::string LastError() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  return reason == nullptr ? "unknown TLS error" : reason;
}

bool UseIdentity(SSL_CTX* context, const tls::Identity& identity) {
  bool ok = SSL_CTX_use_certificate(context, identity.leaf().parsed.get()) == 1 &&
            SSL_CTX_use_PrivateKey(context, tls::ReadKey(identity.key_pem).get()) == 1;
  for (size_t i = 1; i < identity.chain.size(); ++i) {
    ok = ok && SSL_CTX_add1_chain_cert(context, identity.chain[i].parsed.get()) == 1;
  }
  for (const tls::Certificate& authority : identity.authorities) {
    // Java chooses among the keys in its keystore by the names of these CAs.
    ok = ok && X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.parsed.get()) == 1 &&
         SSL_CTX_add_client_CA(context, authority.parsed.get()) == 1;
  }
  return ok;
}

void Configure(SSL_CTX* context, ClientCertificates clients) {
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  // Sessions are never resumed, so every connection proves a certificate that is valid now.
  SSL_CTX_set_options(context, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
  if (clients != ClientCertificates::kIgnored) {
    const int demand =
        clients == ClientCertificates::kRequired ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0;
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER | demand, nullptr);
  }
}

}  // namespace

uint64_t TlsContext::Refresh() {
  std::string stamp = tls::StampOf(folder_->published());
  if (stamp == stamp_) {
    return version_;
  }
  stamp_ = std::move(stamp);
  const Reading<tls::Identity> identity = tls::ReadIdentity(folder_->published());
  ERR_clear_error();
  decltype(context_) context(SSL_CTX_new(TLS_server_method()));
  if (!identity.value.has_value() || context == nullptr ||
      !UseIdentity(context.get(), *identity.value)) {
    LogError("tls", "kafka-listener cannot use the certificates: {}",
             identity.value.has_value() ? LastError() : identity.why);
    return version_;
  }
  Configure(context.get(), clients_);
  context_ = std::move(context);
  authorities_ = identity.value->authorities;
  return ++version_;
}

SslHandle TlsContext::NewSession() {
  Refresh();
  return SslHandle(context_ == nullptr ? nullptr : SSL_new(context_.get()));
}

std::string TlsContext::FindRefusal(const std::vector<tls::Certificate>& chain,
                                    tls::Time now) const {
  return tls::FindRefusal(chain, authorities_, tls::Role::kClient, now);
}

std::vector<tls::Certificate> ClientChain(const SSL& session) {
  X509* leaf = SSL_get0_peer_certificate(&session);
  if (leaf == nullptr) {
    return {};
  }
  const tls::BioHandle pem(BIO_new(BIO_s_mem()));
  PEM_write_bio_X509(pem.get(), leaf);
  // The first is the leaf again. The last is the CA, which matters because it can expire too.
  const STACK_OF(X509)* verified = SSL_get0_verified_chain(&session);
  for (int i = 1; i < sk_X509_num(verified); ++i) {
    PEM_write_bio_X509(pem.get(), sk_X509_value(verified, i));
  }
  return tls::ParseCertificates(tls::TextOf(pem)).value.value_or(std::vector<tls::Certificate>());
}

std::string ExplainTlsError(const SSL& session) {
  switch (ERR_GET_REASON(ERR_peek_error())) {
    case SSL_R_UNEXPECTED_EOF_WHILE_READING:
      return "";
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
    case SSL_R_HTTP_REQUEST:
      return "the peer sent plaintext, but the Kafka listener needs TLS; map the controller "
             "listener to SSL or SASL_SSL in listener.security.protocol.map";
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return "the peer sent no certificate; give it a keystore with one from a CA in ca.crt, or "
             "add its SASL mechanism to kafka-authentication";
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
      return fmt::format("the peer's certificate is refused: {}",
                         X509_verify_cert_error_string(SSL_get_verify_result(&session)));
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
      return "the peer refused this controller's certificate; its truststore must hold the CA, and "
             "the certificate must name the host that the peer dials";
    default:
      return "TLS failed: " + LastError();
  }
}

}  // namespace kvorum::kafka
