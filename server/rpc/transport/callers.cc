#include "server/rpc/transport/callers.h"

#include <fmt/format.h>
#include <grpc/grpc_security_constants.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "client/login_channel.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

constexpr char kAnonymous[] = "User:ANONYMOUS";

void ReplaceAll(std::string& text, std::string_view from, std::string_view to) {
  for (size_t at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size())) {
    text.replace(at, from.size(), to);
  }
}

bool IsEncrypted(const grpc::AuthContext& context) {
  const std::vector<grpc::string_ref> types =
      context.FindPropertyValues(GRPC_TRANSPORT_SECURITY_TYPE_PROPERTY_NAME);
  return !types.empty() && (types.front() == "tls" || types.front() == "ssl");
}

}  // namespace

std::string_view HeaderOfCall(const grpc::ServerContextBase& call, std::string_view name) {
  const auto found = call.client_metadata().find({name.data(), name.size()});
  return found == call.client_metadata().end()
             ? std::string_view()
             : std::string_view(found->second.data(), found->second.size());
}

std::string_view CertificateOf(const grpc::AuthContext& context) {
  const std::vector<grpc::string_ref> values =
      context.FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME);
  return values.empty() ? std::string_view()
                        : std::string_view(values.front().data(), values.front().size());
}

std::string PeerUriOf(int fd) {
  sockaddr_storage storage{};
  auto* address = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = sizeof(storage);
  char text[NI_MAXHOST];
  char port[NI_MAXSERV];
  if (::getpeername(fd, address, &size) != 0 ||
      ::getnameinfo(address, size, text, sizeof(text), port, sizeof(port),
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
    return "";
  }
  const std::string_view host = text;
  // On a listener for both families an IPv4 address is "::ffff:10.0.0.1".
  return host.find('.') == std::string_view::npos
             ? fmt::format("ipv6:%5B{}%5D:{}", host, port)
             : fmt::format("ipv4:{}:{}", host.substr(host.rfind(':') + 1), port);
}

std::string AddressOf(std::string_view peer) {
  std::string text(peer.substr(std::min(peer.find(':') + 1, peer.size())));
  text.resize(std::min(text.rfind(':'), text.size()));
  ReplaceAll(text, "%5B", "");
  ReplaceAll(text, "%5D", "");
  ReplaceAll(text, "[", "");
  ReplaceAll(text, "]", "");
  ReplaceAll(text, "%25", "%");
  return text;
}

Evidence EvidenceOf(const grpc::ServerContextBase& context) {
  const std::shared_ptr<const grpc::AuthContext> auth = context.auth_context();
  std::string peer = context.peer();
  std::string address = AddressOf(peer);
  return {.address = std::move(address),
          .connection = std::move(peer),
          .certificate = CertificateOf(*auth),
          .login = HeaderOfCall(context, client::kLoginMetadataKey),
          .is_encrypted = IsEncrypted(*auth)};
}

absl::StatusOr<CallerPtr> Callers::Find(const Evidence& evidence) {
  KVORUM_ASSIGN_OR_RETURN(const std::shared_ptr<const CertificateOwner> owner,
                          Authenticate(evidence));
  const bool as_kafka = settings_.evaluates_acls_as_kafka;
  return std::make_shared<const Caller>(
      Caller{.principal = owner->principal,
             .address = evidence.address,
             .broker_id = owner->broker_id,
             .is_super_user = owner->is_super_user,
             .is_kafka = as_kafka,
             .is_allowed_without_acl = as_kafka && settings_.kafka.allows_everyone_if_no_acl,
             .principal_alias = owner->principal_alias,
             .may_be_broker_without_acl = !settings_.kafka.always_authorizes_brokers});
}

absl::StatusOr<std::shared_ptr<const CertificateOwner>> Callers::Authenticate(
    const Evidence& evidence) {
  const std::optional<tls::Login> login =
      settings_.needs_login() ? client::ParseLogin(evidence.login) : std::nullopt;
  if (settings_.needs_login() != login.has_value() ||
      (!settings_.accepts_plaintext() && !evidence.is_encrypted) ||
      (settings_.needs_certificate() && evidence.certificate.empty())) {
    return MakeError(
        ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
        fmt::format("the caller is not authenticated; the listener needs {}",
                    settings_.needs_login()
                        ? "a login, so pass Kafka's client properties with --command-config"
                        : "TLS"));
  }
  if (login.has_value()) {
    KVORUM_RETURN_IF_ERROR(passwords_.Check(*login, evidence.connection, ReadClock().now));
  } else if (!evidence.certificate.empty() && UsesCertificateNames()) {
    return OwnerOfPem(evidence.certificate);
  }
  return std::make_shared<const CertificateOwner>(
      OwnerOfPrincipal(login.has_value() ? "User:" + login->user : kAnonymous, settings_));
}

bool Callers::UsesCertificateNames() const {
  return !settings_.needs_login() && settings_.client_certificates != ClientCertificates::kIgnored;
}

absl::Status Callers::CheckVoter(const Evidence& evidence, std::optional<NodeId> id) {
  KVORUM_ASSIGN_OR_RETURN(const std::shared_ptr<const CertificateOwner> owner,
                          Authenticate(evidence));
  const std::string fault = FindRoleFault(*owner, id);
  return fault.empty() ? absl::OkStatus()
                       : MakeError(ErrorReason::CLUSTER_AUTHORIZATION_FAILED, fault);
}

absl::Status Callers::CheckServer(std::string_view certificate, std::optional<NodeId> id) {
  return settings_.names_controllers()
             ? CheckVoter({.certificate = certificate, .is_encrypted = true}, id)
             : absl::OkStatus();
}

std::string Callers::FindRoleFault(const CertificateOwner& owner, std::optional<NodeId> id) const {
  if (!settings_.names_controllers()) {
    return owner.is_super_user || settings_.authorization == AuthorizationMode::kOff
               ? ""
               : fmt::format("{} may not act as a controller, because it is not in {}",
                             owner.principal, settings_.names.super_users);
  }
  if (!owner.is_controller) {
    return fmt::format("{} is not a controller (controller-principal is {})", owner.principal,
                       settings_.controller_principal);
  }
  return id.has_value() && owner.node_id.has_value() && id != owner.node_id
             ? fmt::format("{} may not act as node {}", owner.principal, *id)
             : "";
}

std::string Callers::FindOwnFault(const tls::Certificate& certificate,
                                  std::optional<NodeId> id) const {
  if (!UsesCertificateNames()) {
    return "";
  }
  const Reading<CertificateOwner> owner = OwnerOf(certificate, settings_);
  return owner.value.has_value() ? FindRoleFault(*owner.value, id) : owner.why;
}

std::string Callers::FindServerFault(const tls::Identity& own, const std::string& host,
                                     const std::string& certificate) {
  const Reading<std::vector<tls::Certificate>> parsed = tls::ParseCertificates(certificate);
  if (!parsed.value.has_value()) {
    return fmt::format("the certificate of {} cannot be read: {}", host, parsed.why);
  }
  if (settings_.checks_host_names() && !tls::NamesHost(own, parsed.value->front(), host)) {
    return fmt::format("the certificate there does not name {}", host);
  }
  const absl::Status status = CheckServer(certificate, std::nullopt);
  return status.ok() ? "" : MessageOf(status);
}

absl::StatusOr<std::shared_ptr<const CertificateOwner>> Callers::OwnerOfPem(std::string_view pem) {
  MutexLock lock(mutex_);
  auto found = known_.find(pem);
  if (found == known_.end()) {
    if (known_.size() >= kMaxKnown) {
      known_.clear();
    }
    found = known_.emplace(pem, Read(pem)).first;
  }
  const Known& known = found->second;
  if (known.owner == nullptr) {
    return MakeError(ErrorReason::UNACCEPTABLE_CERTIFICATE, known.fault);
  }
  return known.owner;
}

Callers::Known Callers::Read(std::string_view pem) const {
  const Reading<std::vector<tls::Certificate>> parsed = tls::ParseCertificates(pem);
  if (!parsed.value.has_value()) {
    return {.owner = nullptr, .fault = "the certificate cannot be read: " + parsed.why};
  }
  Reading<CertificateOwner> owner = OwnerOf(parsed.value->front(), settings_);
  return {.owner = owner.value.has_value()
                       ? std::make_shared<const CertificateOwner>(*std::move(owner.value))
                       : nullptr,
          .fault = owner.why};
}

}  // namespace kvorum::rpc
