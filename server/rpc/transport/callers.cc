#include "server/rpc/transport/callers.h"

#include <fmt/format.h>
#include <grpc/grpc_security_constants.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "client/common/tls/java_trust.h"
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

std::optional<tls::Login> LoginOf(const grpc::CallbackServerContext& context) {
  const auto found = context.client_metadata().find(
      grpc::string_ref(client::kLoginMetadataKey.data(), client::kLoginMetadataKey.size()));
  if (found == context.client_metadata().end()) {
    return std::nullopt;
  }
  return client::ParseLogin({found->second.data(), found->second.size()});
}

}  // namespace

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

absl::StatusOr<CallerPtr> Callers::Find(const grpc::CallbackServerContext& context) {
  if (settings_.kraft.has_value()) {
    auto caller = std::make_shared<Caller>();
    caller->address = AddressOf(context.peer());
    KVORUM_ASSIGN_OR_RETURN(caller->principal, KraftPrincipalOf(context));
    caller->is_super_user = OwnerOfPrincipal(caller->principal, settings_).is_super_user;
    caller->is_kafka = true;
    caller->is_allowed_without_acl = settings_.kafka.allows_everyone_if_no_acl;
    caller->may_be_broker_without_acl = true;
    return CallerPtr(std::move(caller));
  }
  return FindByCertificate(CertificateOf(*context.auth_context()), AddressOf(context.peer()));
}

absl::StatusOr<CallerPtr> Callers::FindByCertificate(std::string_view pem, std::string address) {
  auto caller = std::make_shared<Caller>();
  caller->address = std::move(address);
  if (pem.empty()) {
    caller->principal = kAnonymous;
    return CallerPtr(std::move(caller));
  }
  KVORUM_ASSIGN_OR_RETURN(const std::shared_ptr<const CertificateOwner> owner, OwnerOfPem(pem));
  caller->principal = owner->principal;
  caller->principal_alias = owner->principal_alias;
  caller->broker_id = owner->broker_id;
  caller->is_super_user = owner->is_super_user;
  return CallerPtr(std::move(caller));
}

absl::StatusOr<std::string> Callers::KraftPrincipalOf(const grpc::CallbackServerContext& context) {
  const KraftSecurity& kraft = *settings_.kraft;
  const std::shared_ptr<const grpc::AuthContext> auth = context.auth_context();
  const std::string_view pem = CertificateOf(*auth);
  const std::optional<tls::Login> login = kraft.uses_sasl() ? LoginOf(context) : std::nullopt;
  if ((kraft.uses_tls() && !IsEncrypted(*auth)) || kraft.uses_sasl() != login.has_value() ||
      (kraft.client_certificates == ClientCertificates::kRequired && pem.empty())) {
    return MakeError(ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
                     fmt::format("the caller is not authenticated; the listener uses {}, so pass "
                                 "Kafka's client properties with --command-config",
                                 kraft.protocol()));
  }
  if (login.has_value()) {
    KVORUM_RETURN_IF_ERROR(passwords_.Check(*login, context.peer(), ReadClock().now));
    return "User:" + login->user;
  }
  if (pem.empty()) {
    return kAnonymous;
  }
  KVORUM_ASSIGN_OR_RETURN(const std::shared_ptr<const CertificateOwner> owner, OwnerOfPem(pem));
  return owner->principal;
}

absl::Status Callers::CheckKraftVoter(const grpc::CallbackServerContext& context) {
  KVORUM_ASSIGN_OR_RETURN(const std::string principal, KraftPrincipalOf(context));
  const std::string fault = FindRoleFault(OwnerOfPrincipal(principal, settings_), std::nullopt);
  return fault.empty() ? absl::OkStatus()
                       : MakeError(ErrorReason::CLUSTER_AUTHORIZATION_FAILED, fault);
}

absl::Status Callers::CheckController(const grpc::AuthContext& other_end,
                                      std::optional<NodeId> id) {
  KVORUM_ASSIGN_OR_RETURN(const std::shared_ptr<const CertificateOwner> owner,
                          OwnerOfPem(CertificateOf(other_end)));
  const std::string fault = FindRoleFault(*owner, id);
  return fault.empty() ? absl::OkStatus()
                       : MakeError(ErrorReason::CLUSTER_AUTHORIZATION_FAILED, fault);
}

std::string Callers::FindRoleFault(const CertificateOwner& owner, std::optional<NodeId> id) const {
  if (settings_.kraft.has_value()) {
    return owner.is_super_user || settings_.authorization == AuthorizationMode::kOff
               ? ""
               : fmt::format("{} may not act as a controller, because it is not in super.users",
                             owner.principal);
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
  if (settings_.kraft.has_value() &&
      (settings_.kraft->uses_sasl() ||
       settings_.kraft->client_certificates == ClientCertificates::kIgnored)) {
    return "";  // the certificate does not name the controller's principal
  }
  const Reading<CertificateOwner> owner = OwnerOfCertificate(certificate);
  return owner.value.has_value() ? FindRoleFault(*owner.value, id) : owner.why;
}

Reading<CertificateOwner> Callers::OwnerOfCertificate(const tls::Certificate& certificate) const {
  if (!settings_.kraft.has_value()) {
    return OwnerOf(certificate, settings_);
  }
  Reading<CertificateOwner> owner = KafkaOwnerOf(certificate, settings_);
  if (owner.value.has_value()) {
    owner.value = OwnerOfPrincipal(owner.value->principal, settings_);
  }
  return owner;
}

std::string Callers::FindServerFault(const std::string& host, const std::string& certificate) {
  const Reading<std::vector<tls::Certificate>> parsed = tls::ParseCertificates(certificate);
  if (!parsed.value.has_value()) {
    return fmt::format("the certificate of {} cannot be read: {}", host, parsed.why);
  }
  if (settings_.kraft.has_value()) {
    // KRaft does not ask who owns the certificate of the controller that it dials.
    return !settings_.kraft->own.stores->checks_host_names ||
                   tls::CoversHostForJava(parsed.value->front(), host)
               ? ""
               : fmt::format("the certificate there does not name {}", host);
  }
  if (!tls::CoversHost(parsed.value->front(), host)) {
    return fmt::format("the certificate there does not name {}", host);
  }
  const auto owner = OwnerOfPem(certificate);
  return owner.ok() ? FindRoleFault(**owner, std::nullopt) : MessageOf(owner.status());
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
  Reading<CertificateOwner> owner = OwnerOfCertificate(parsed.value->front());
  return {.owner = owner.value.has_value()
                       ? std::make_shared<const CertificateOwner>(*std::move(owner.value))
                       : nullptr,
          .fault = owner.why};
}

}  // namespace kvorum::rpc
