#include "server/net/tls_context.h"

#include <fmt/format.h>
#include <openssl/err.h>

#include "client/common/tls/go_trust.h"
#include "client/common/tls/java_trust.h"
#include "server/base/log.h"
#include "server/net/host_lookup.h"

namespace kvorum::net {

namespace {

std::vector<tls::Certificate> SentChainOf(X509_STORE_CTX* store) {
  std::vector<tls::Certificate> chain = {tls::CertificateOf(X509_STORE_CTX_get0_cert(store))};
  const STACK_OF(X509)* sent = X509_STORE_CTX_get0_untrusted(store);
  for (int i = 0; i < sk_X509_num(sent); ++i) {
    chain.push_back(tls::CertificateOf(sk_X509_value(sent, i)));
  }
  return chain;
}

std::vector<tls::Certificate> TrustedOf(X509_STORE_CTX* store) {
  std::vector<tls::Certificate> authorities;
  STACK_OF(X509)* trusted = X509_STORE_get1_all_certs(X509_STORE_CTX_get0_store(store));
  while (const tls::X509Handle authority{sk_X509_pop(trusted)}) {
    authorities.push_back(tls::CertificateOf(authority.get()));
  }
  sk_X509_free(trusted);
  return authorities;
}

int OwnAuthoritiesIndex() {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return index;
}

int VerifyGoClient(X509_STORE_CTX* store, void* /*argument*/) {
  if (X509_verify_cert(store) == 1) {
    return 1;
  }
  const auto* session =
      static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
  const auto* own =
      static_cast<std::vector<tls::Certificate>*>(SSL_get_ex_data(session, OwnAuthoritiesIndex()));
  const auto is_trusted = [store](const std::vector<tls::Certificate>& authorities) {
    return tls::VerifyClientAsGo(SentChainOf(store), authorities, std::chrono::system_clock::now())
        .refusal.empty();
  };
  if ((own == nullptr || !is_trusted(*own)) && !is_trusted(TrustedOf(store))) {
    return 0;
  }
  X509_STORE_CTX_set_error(store, X509_V_OK);
  return 1;
}

int VerifyClientAsJava(X509_STORE_CTX* store, void* /*argument*/) {
  const std::vector<tls::Certificate> chain = SentChainOf(store);
  const std::vector<tls::Certificate> authorities = TrustedOf(store);
  if (tls::VerifyAsJava(chain, authorities, tls::Role::kClient, std::chrono::system_clock::now())
          .refusal.empty()) {
    return 1;
  }
  // OpenSSL's own check provides the reason. Where it is laxer, a certificate has the wrong usage
  // or policy.
  if (X509_verify_cert(store) == 1) {
    X509_STORE_CTX_set_error(store, X509_V_ERR_INVALID_PURPOSE);
  }
  return 0;
}

// Chooses the first of the listener's protocols that the client offers.
int SelectProtocol(SSL* /*session*/, const unsigned char** chosen, unsigned char* chosen_size,
                   const unsigned char* offered, unsigned int offered_size, void* options) {
  for (const std::string& protocol : static_cast<TlsContext::Options*>(options)->protocols) {
    // Each name follows its length, and OpenSSL has validated the list.
    for (size_t at = 0; at < offered_size; at += 1 + offered[at]) {
      if (protocol ==
          std::string_view(reinterpret_cast<const char*>(offered + at + 1), offered[at])) {
        *chosen = offered + at + 1;
        *chosen_size = offered[at];
        return SSL_TLSEXT_ERR_OK;
      }
    }
  }
  return SSL_TLSEXT_ERR_NOACK;
}

}  // namespace

void TlsContext::Load() {
  identity_ = options_.folder->identity();
  decltype(context_) context(SSL_CTX_new(TLS_method()));
  const std::string fault =
      context == nullptr ? TakeTlsError() : UseIdentity(context.get(), *identity_);
  if (!fault.empty()) {
    LogError("tls", "{} cannot use the certificates: {}", options_.listener, fault);
    return;
  }
  SSL_CTX_set_app_data(context.get(), &options_);
  SSL_CTX_set_alpn_select_cb(context.get(), &SelectProtocol, &options_);
  SSL_CTX_set_options(context.get(), SSL_OP_NO_RENEGOTIATION);
  SSL_CTX_set_mode(context.get(), SSL_MODE_RELEASE_BUFFERS);
  if (identity_->follows_java) {
    SSL_CTX_set_dh_auto(context.get(), 1);
    SSL_CTX_set_cert_verify_callback(context.get(), &VerifyClientAsJava, nullptr);
  } else if (options_.follows_go) {
    SSL_CTX_set_cert_verify_callback(context.get(), &VerifyGoClient, nullptr);
  }
  if (options_.clients != ClientCertificates::kIgnored) {
    const bool is_required = options_.clients == ClientCertificates::kRequired;
    SSL_CTX_set_verify(context.get(),
                       SSL_VERIFY_PEER | (is_required ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
                       nullptr);
    // Java chooses among the keys in its keystore by the names of these CAs.
    for (const tls::Certificate& authority : identity_->authorities) {
      SSL_CTX_add_client_CA(context.get(), authority.parsed.get());
    }
  }
  context_ = std::move(context);
}

SslHandle TlsContext::NewHandle() {
  if (options_.folder->identity() != identity_) {
    Load();
  }
  return SslHandle(context_ == nullptr ? nullptr : SSL_new(context_.get()));
}

SslHandle TlsContext::NewClientSession(const std::string& host) {
  SslHandle session = NewHandle();
  if (session == nullptr) {
    return session;
  }
  SSL_set_connect_state(session.get());
  SSL_set_verify(session.get(), identity_->follows_java ? SSL_VERIFY_NONE : SSL_VERIFY_PEER,
                 nullptr);
  if (!ParseNumeric(host, 0).has_value()) {
    SSL_set_tlsext_host_name(session.get(), host.c_str());
  }
  std::vector<unsigned char> offered;
  for (const std::string& protocol : options_.protocols) {
    offered.push_back(static_cast<unsigned char>(protocol.size()));
    offered.insert(offered.end(), protocol.begin(), protocol.end());
  }
  SSL_set_alpn_protos(session.get(), offered.data(), static_cast<unsigned>(offered.size()));
  return session;
}

SslHandle TlsContext::NewSession(const std::vector<tls::Certificate>* own_authorities) {
  SslHandle session = NewHandle();
  if (session == nullptr) {
    return session;
  }
  SSL_set_accept_state(session.get());
  if (own_authorities == nullptr) {
    return session;
  }
  SSL_set_ex_data(session.get(), OwnAuthoritiesIndex(),
                  const_cast<std::vector<tls::Certificate>*>(own_authorities));
  // Go's and Java's clients send only a certificate whose CA the server has named.
  for (const auto* authorities : {own_authorities, &identity_->authorities}) {
    for (const tls::Certificate& authority : *authorities) {
      SSL_add_client_CA(session.get(), authority.parsed.get());
    }
  }
  return session;
}

std::string ExplainTlsError(const SSL& session) {
  const auto* options =
      static_cast<const TlsContext::Options*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(&session)));
  switch (ERR_GET_REASON(ERR_peek_error())) {
    case SSL_R_UNEXPECTED_EOF_WHILE_READING:
      return "";
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
    case SSL_R_HTTP_REQUEST:
      return options->plaintext_error;
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return options->no_certificate_error;
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
      return fmt::format("the peer's certificate is refused: {}",
                         X509_verify_cert_error_string(SSL_get_verify_result(&session)));
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
      return "the peer refused this controller's certificate; its truststore must hold the CA, and "
             "the certificate must name the host that the peer dials";
    default:
      return "TLS failed: " + TakeTlsError();
  }
}

}  // namespace kvorum::net
