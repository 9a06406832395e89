#include "client/cli/handshake.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <optional>
#include <string_view>
#include <utility>

#include "client/cli/connection.h"
#include "client/common/text/address_text.h"
#include "client/common/tls/openssl_handles.h"

namespace kvorum::client::cli {
namespace {

using std::chrono::milliseconds;

// The HTTP/2 client preface and an empty SETTINGS frame. A server responds to it only if it has
// accepted the client's certificate.
constexpr std::string_view kGreeting{"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0", 33};
constexpr char kSilentText[] = "it accepts connections but does not respond";
constexpr unsigned char kHttp2[] = {2, 'h', '2'};
// OpenSSL reason codes from this value up are alerts from the peer.
constexpr int kFirstAlert = SSL_AD_REASON_OFFSET;

using AddressHandle = std::unique_ptr<ASN1_OCTET_STRING, tls::Freer<&ASN1_OCTET_STRING_free>>;

void SetTimeout(int fd, milliseconds time) {
  const timeval limit{.tv_sec = time.count() / 1000, .tv_usec = time.count() % 1000 * 1000};
  ::fcntl(fd, F_SETFL, ::fcntl(fd, F_GETFL) & ~O_NONBLOCK);
  ::setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
  ::setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
}

std::string NamesText(const tls::Certificate& certificate) {
  std::vector<std::string> names = certificate.dns_names;
  names.insert(names.end(), certificate.addresses.begin(), certificate.addresses.end());
  return names.empty() ? "no host" : fmt::format("{}", fmt::join(names, ", "));
}

// One connection attempt, which records its result in `handshake`. Use from one thread.
class Attempt {
 public:
  Attempt(const tls::Identity* identity, Handshake& handshake)
      : identity_(identity), handshake_(handshake), context_(SSL_CTX_new(TLS_client_method())) {
    SSL_CTX_set_min_proto_version(context_.get(), TLS1_2_VERSION);
    SSL_CTX_set_alpn_protos(context_.get(), kHttp2, sizeof(kHttp2));
    if (identity != nullptr) {
      ERR_clear_error();
      SSL_CTX_use_certificate(context_.get(), identity->leaf().parsed.get());
      SSL_CTX_use_PrivateKey(context_.get(), tls::ReadKey(identity->key_pem).get());
      for (size_t i = 1; i < identity->chain.size(); ++i) {
        SSL_CTX_add1_chain_cert(context_.get(), identity->chain[i].parsed.get());
      }
      identity_error_ = ERR_reason_error_string(ERR_peek_error());
    }
    ssl_.reset(SSL_new(context_.get()));
  }

  void Run(int fd, const std::string& host) {
    SSL_set_fd(ssl_.get(), fd);
    // RFC 6066 does not allow IP addresses as server names.
    if (const AddressHandle address(a2i_IPADDRESS(host.c_str())); address == nullptr) {
      SSL_set_tlsext_host_name(ssl_.get(), tls::WithoutFinalDot(host).c_str());
    }
    ERR_clear_error();
    const bool is_connected = Succeeded(SSL_connect(ssl_.get()));
    ReadServersChain();
    if (!is_connected && handshake_.chain.empty()) {
      SetResult(is_silent_ ? Handshake::Result::kSilent : Handshake::Result::kNoTls,
                is_silent_ ? kSilentText : WhyNoTls());
      return;
    }
    handshake_.version = SSL_get_version(ssl_.get());
    if (std::string fault = FindServersFault(host); !fault.empty()) {
      SetResult(Handshake::Result::kServerRefused, std::move(fault));
      return;
    }
    // In TLS 1.3, the server verifies the client after the client's handshake has completed.
    if (is_connected && IsAnswered()) {
      SetResult(Handshake::Result::kAccepted, "");
    } else if (is_silent_) {
      SetResult(Handshake::Result::kSilent, kSilentText);
    } else {
      SetResult(Handshake::Result::kClientRefused, WhyRefused());
    }
  }

 private:
  void SetResult(Handshake::Result result, std::string why) {
    handshake_.result = result;
    handshake_.why = std::move(why);
  }

  // Returns true if the OpenSSL call that returned `code` succeeded, and records its error.
  bool Succeeded(int code) {
    is_silent_ = SSL_get_error(ssl_.get(), code) == SSL_ERROR_WANT_READ;
    error_ = ERR_peek_error();
    ERR_clear_error();
    return code > 0;
  }
  bool IsAlert() const { return ERR_GET_REASON(error_) >= kFirstAlert; }

  void ReadServersChain() {
    const STACK_OF(X509)* chain = SSL_get_peer_cert_chain(ssl_.get());
    const tls::BioHandle pem(BIO_new(BIO_s_mem()));
    for (int i = 0; i < sk_X509_num(chain); ++i) {  // the count is -1 for null
      PEM_write_bio_X509(pem.get(), sk_X509_value(chain, i));
    }
    handshake_.chain = tls::ParseCertificates(tls::TextOf(pem)).value.value_or(handshake_.chain);
  }

  std::string FindServersFault(const std::string& host) const {
    if (identity_ == nullptr) {
      return "";
    }
    const std::string refusal = tls::VerifyPeer(*identity_, handshake_.chain, tls::Role::kServer,
                                                std::chrono::system_clock::now())
                                    .refusal;
    if (!refusal.empty()) {
      return "its certificate is refused here: " + refusal;
    }
    const tls::Certificate& leaf = handshake_.chain.front();
    return tls::CoversHost(leaf, host)
               ? ""
               : fmt::format("its certificate is for {}, not for {}", NamesText(leaf), host);
  }

  bool IsAnswered() {
    char byte = 0;
    return Succeeded(SSL_write(ssl_.get(), kGreeting.data(), int{kGreeting.size()})) &&
           Succeeded(SSL_read(ssl_.get(), &byte, 1));
  }

  std::string WhyNoTls() const {
    return IsAlert() || ERR_GET_REASON(error_) == SSL_R_UNSUPPORTED_PROTOCOL
               ? fmt::format("it supports no secure TLS version or cipher: {}",
                             ERR_reason_error_string(error_))
               : "it does not use TLS";
  }

  // Explains why the server rejected the client. gRPC servers close the connection without an
  // alert, so this also verifies the client's certificate locally.
  std::string WhyRefused() const {
    if (identity_ == nullptr) {
      return "it requires TLS with a client certificate; pass yours with --tls-directory";
    }
    if (identity_error_ != nullptr) {
      return fmt::format("TLS cannot use your certificate: {}", identity_error_);
    }
    const std::string fault = tls::VerifyPeer(*identity_, identity_->chain, tls::Role::kClient,
                                              std::chrono::system_clock::now())
                                  .refusal;
    if (!fault.empty()) {
      return "it refuses your certificate: " + fault;
    }
    if (const std::string trusted = OtherAuthorities(); !trusted.empty()) {
      return fmt::format("it refuses your certificate, which is from {}: it trusts {}",
                         identity_->chain.back().issuer, trusted);
    }
    return fmt::format("it refuses your certificate: {}",
                       IsAlert() ? ERR_reason_error_string(error_)
                                 : "it may be revoked or from an untrusted CA; see its log");
  }

  // Returns the CAs that the server advertises, or an empty string if they include the client's CA.
  std::string OtherAuthorities() const {
    const STACK_OF(X509_NAME)* names = SSL_get0_peer_CA_list(ssl_.get());
    std::vector<std::string> trusted;
    for (int i = 0; i < sk_X509_NAME_num(names); ++i) {
      const X509_NAME* name = sk_X509_NAME_value(names, i);
      for (const tls::Certificate& certificate : identity_->chain) {
        if (X509_NAME_cmp(name, X509_get_issuer_name(certificate.parsed.get())) == 0) {
          return "";
        }
      }
      const tls::BioHandle text(BIO_new(BIO_s_mem()));
      X509_NAME_print_ex(text.get(), name, /*indent=*/0, XN_FLAG_RFC2253);
      trusted.push_back(tls::TextOf(text));
    }
    return fmt::format("{}", fmt::join(trusted, " and "));
  }

  const tls::Identity* identity_;
  Handshake& handshake_;
  const std::unique_ptr<SSL_CTX, tls::Freer<&SSL_CTX_free>> context_;
  std::unique_ptr<SSL, tls::Freer<&SSL_free>> ssl_;
  const char* identity_error_ = nullptr;  // why OpenSSL did not load `identity_`
  unsigned long error_ = 0;               // from the last call
  bool is_silent_ = false;                // the last call timed out
};

}  // namespace

Handshake TryHandshake(const std::string& endpoint, const tls::Identity* identity,
                       const std::string& server_name, milliseconds timeout) {
  Handshake handshake;
  const std::shared_ptr<const Connection> connection = ConnectInTime(endpoint);
  if (connection == nullptr || connection->fd() < 0) {
    handshake.why = connection == nullptr ? "timed out" : connection->why();
    return handshake;
  }
  SetTimeout(connection->fd(), timeout);
  Attempt attempt(identity, handshake);
  attempt.Run(connection->fd(),
              server_name.empty() ? std::string(SplitHostPort(endpoint).host) : server_name);
  return handshake;
}

std::string FindTlsTrouble(const std::string& endpoint, const TlsOptions& options) {
  constexpr milliseconds kTimeout{500};
  if (options.kafka != nullptr) {
    return "";  // the trial handshake assumes mutual TLS with a check of the host name
  }
  const bool speaks_tls = options != TlsOptions();
  const std::optional<tls::Identity> identity =
      speaks_tls ? tls::ReadIdentity(FilesOf(options)).value : std::nullopt;
  const Handshake handshake = TryHandshake(endpoint, identity.has_value() ? &*identity : nullptr,
                                           options.server_name, kTimeout);
  switch (handshake.result) {
    case Handshake::Result::kClientRefused:
      return handshake.why;
    case Handshake::Result::kNoTls:
    case Handshake::Result::kServerRefused:
      return speaks_tls ? handshake.why : "";
    default:
      return "";
  }
}

}  // namespace kvorum::client::cli
