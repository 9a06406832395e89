#include "server/kafka/client/broker_connection.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <map>
#include <memory>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "client/common/scram/scram.h"
#include "client/common/tls/identity.h"
#include "client/common/tls/java_trust.h"
#include "server/kafka/wire/frame.h"
#include "server/kafka/wire/sasl_messages.h"
#include "server/net/host_lookup.h"
#include "server/security/tls_context.h"
#include "server/security/tls_limits.h"

namespace kvorum::kafka {
namespace {

constexpr int kStopCheckMs = 50;
// Kafka's range. A lower count would make the proof cheap to attack, and a higher one slow to
// compute.
constexpr int32_t kMinScramIterations = 4'096;
constexpr int32_t kMaxScramIterations = 16'384;

absl::Status TlsFailure(std::string_view what) {
  const char* reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return absl::UnavailableError(reason == nullptr ? std::string(what)
                                                  : fmt::format("{} ({})", what, reason));
}

bool UseKeyStore(const tls::StoresAsPem& pem, SSL_CTX* context) {
  using Certificates = std::vector<tls::Certificate>;
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  bool is_ok = true;
  const Certificates chain =
      tls::ParseCertificates(pem.certificate_pem).value.value_or(Certificates());
  for (size_t i = 0; i < chain.size(); ++i) {
    is_ok = is_ok && (i == 0 ? SSL_CTX_use_certificate(context, chain[i].parsed.get())
                             : SSL_CTX_add1_chain_cert(context, chain[i].parsed.get())) == 1;
  }
  return is_ok &&
         (chain.empty() || SSL_CTX_use_PrivateKey(context, tls::ReadKey(pem.key_pem).get()) == 1);
}

std::map<std::string, std::string> ScramAttributes(const std::string& message) {
  std::map<std::string, std::string> attributes;
  for (const auto& part : absl::StrSplit(message, ',')) {
    attributes.insert(absl::StrSplit(part, absl::MaxSplits('=', 1)));
  }
  return attributes;
}

}  // namespace

absl::Status BrokerConnection::Open(const v1::Endpoint& endpoint, const tls::Credentials& config) {
  KVORUM_RETURN_IF_ERROR(Connect(endpoint));
  if (config.stores.has_value()) {
    KVORUM_RETURN_IF_ERROR(StartTls(endpoint.host(), *config.stores));
  }
  return config.login.has_value() ? LogIn(*config.login) : absl::OkStatus();
}

absl::Status BrokerConnection::Connect(const v1::Endpoint& endpoint) {
  std::string cause = "the host name does not resolve";
  for (const SocketAddress& address : ResolveWithin(
           endpoint.host(), static_cast<uint16_t>(endpoint.port()), std::chrono::seconds(1))) {
    socket_ = ::socket(address.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int error = errno;
    if (socket_ >= 0) {
      bio_.reset(BIO_new_socket(socket_, BIO_CLOSE));
      error = ::connect(socket_, address.get(), address.size) == 0 ? 0 : errno;
    }
    if (error == EINPROGRESS) {
      KVORUM_RETURN_IF_ERROR(AwaitSocket(POLLOUT));
      socklen_t size = sizeof(error);
      ::getsockopt(socket_, SOL_SOCKET, SO_ERROR, &error, &size);
    }
    if (error == 0) {
      return absl::OkStatus();
    }
    cause = std::generic_category().message(error);
  }
  return absl::UnavailableError("cannot connect: " + cause);
}

absl::Status BrokerConnection::StartTls(const std::string& host, const tls::Stores& stores) {
  const Reading<tls::StoresAsPem> pem = tls::ReadStores(stores);
  if (!pem.value.has_value()) {
    return absl::UnavailableError(pem.why);
  }
  const std::unique_ptr<SSL_CTX, tls::Freer<&SSL_CTX_free>> context(
      SSL_CTX_new(TLS_client_method()));
  if (context == nullptr || !UseKeyStore(*pem.value, context.get())) {
    return TlsFailure("cannot use the key store");
  }
  if (!LimitTlsOfClient(stores.limits, context.get())) {
    return TlsFailure("cannot apply ssl.enabled.protocols and ssl.cipher.suites");
  }
  tls::BioHandle filter(BIO_new_ssl(context.get(), /*client=*/1));
  SSL* session = nullptr;
  if (filter == nullptr || BIO_get_ssl(filter.get(), &session) != 1) {
    return TlsFailure("cannot set up TLS");
  }
  if (!ParseNumeric(host, 1).has_value()) {
    std::string name = host;
    SSL_ctrl(session, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
  }
  BIO_push(filter.get(), bio_.release());
  bio_ = std::move(filter);
  while (BIO_do_handshake(bio_.get()) != 1) {
    KVORUM_RETURN_IF_ERROR(AwaitRetry());
  }
  const std::string refusal =
      tls::FindServerRefusal(PeerChainOf(session),
                             tls::ParseCertificates(pem.value->authorities_pem)
                                 .value.value_or(std::vector<tls::Certificate>()),
                             stores.checks_host_names ? host : "");
  return refusal.empty() ? absl::OkStatus()
                         : absl::UnavailableError("its certificate is not trusted: " + refusal);
}

// RFC 4616 and RFC 5802.
absl::Status BrokerConnection::LogIn(const tls::Login& login) {
  KVORUM_ASSIGN_OR_RETURN(const auto handshake, Call(SaslHandshakeRequest{login.mechanism}));
  if (handshake.error_code != 0) {
    return absl::UnavailableError("its listener does not offer " + login.mechanism);
  }
  if (login.mechanism == "PLAIN") {
    return Authenticate('\0' + login.user + '\0' + login.password).status();
  }
  const std::string nonce = absl::BytesToHexString(DrawSalt());
  const std::string first = fmt::format(
      "n={},r={}", absl::StrReplaceAll(login.user, {{"=", "=3D"}, {",", "=2C"}}), nonce);
  KVORUM_ASSIGN_OR_RETURN(const std::string challenge, Authenticate("n,," + first));
  std::map<std::string, std::string> attributes = ScramAttributes(challenge);
  std::string salt;
  int32_t iterations = 0;
  if (nonce.empty() || !attributes["r"].starts_with(nonce) ||
      !absl::Base64Unescape(attributes["s"], &salt) ||
      !absl::SimpleAtoi(attributes["i"], &iterations) || iterations < kMinScramIterations ||
      iterations > kMaxScramIterations) {
    return absl::UnavailableError("its SCRAM challenge is invalid");
  }
  const std::string last = "c=biws,r=" + attributes["r"];
  const ScramAnswer answer = AnswerScram(
      login.mechanism == "SCRAM-SHA-512" ? v1::SCRAM_MECHANISM_SHA_512
                                         : v1::SCRAM_MECHANISM_SHA_256,
      login.password, salt, iterations, fmt::format("{},{},{}", first, challenge, last));
  KVORUM_ASSIGN_OR_RETURN(const std::string outcome,
                          Authenticate(last + ",p=" + absl::Base64Escape(answer.proof)));
  return ScramAttributes(outcome)["v"] == absl::Base64Escape(answer.server_signature)
             ? absl::OkStatus()
             : absl::UnavailableError("it cannot prove that it knows the SCRAM credential");
}

absl::StatusOr<std::string> BrokerConnection::Authenticate(std::string token) {
  KVORUM_ASSIGN_OR_RETURN(auto response, Call(SaslAuthenticateRequest{{std::move(token)}}));
  if (response.error_code != 0) {
    return absl::UnavailableError("authentication failed; check the user name and the password");
  }
  return std::move(response.token.data);
}

absl::StatusOr<std::string> BrokerConnection::Exchange(const std::string& request) {
  const std::string frame = Encode(static_cast<uint32_t>(request.size()), {}) + request;
  for (size_t done = 0; done < frame.size();) {
    size_t written = 0;
    if (BIO_write_ex(bio_.get(), &frame[done], frame.size() - done, &written) != 1) {
      KVORUM_RETURN_IF_ERROR(AwaitRetry());
    }
    done += written;
  }
  KVORUM_ASSIGN_OR_RETURN(const std::string prefix, Read(kFrameSizeBytes));
  uint32_t size = 0;
  Reader(prefix, {}).Field(size);
  if (size > kMaxResponseBytes) {
    return absl::UnavailableError("its response exceeds 16 MiB, or it uses another protocol");
  }
  return Read(size);
}

absl::StatusOr<std::string> BrokerConnection::Read(size_t size) {
  std::string bytes(size, '\0');
  for (size_t done = 0; done < size;) {
    size_t read = 0;
    if (BIO_read_ex(bio_.get(), &bytes[done], size - done, &read) != 1) {
      KVORUM_RETURN_IF_ERROR(AwaitRetry());
    }
    done += read;
  }
  return bytes;
}

absl::Status BrokerConnection::AwaitRetry() {
  if (BIO_should_retry(bio_.get()) == 0) {
    return TlsFailure("it closed the connection; check the security protocol");
  }
  return AwaitSocket(BIO_should_write(bio_.get()) != 0 ? POLLOUT : POLLIN);
}

absl::Status BrokerConnection::AwaitSocket(int16_t events) const {
  while (!is_stopped_.load() && std::chrono::steady_clock::now() < deadline_) {
    pollfd wanted{.fd = socket_, .events = events, .revents = 0};
    if (::poll(&wanted, 1, kStopCheckMs) > 0) {
      return absl::OkStatus();
    }
  }
  return absl::UnavailableError("it did not answer within 5 seconds");
}

}  // namespace kvorum::kafka
