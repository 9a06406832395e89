#include "server/rpc/transport/callers.h"

#include <fmt/format.h>
#include <grpc/grpc_security_constants.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/status_macros.h"

namespace kvorum::rpc {
namespace {

constexpr char kAnonymous[] = "User:ANONYMOUS";

void ReplaceAll(std::string& text, std::string_view from, std::string_view to) {
  for (size_t at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size())) {
    text.replace(at, from.size(), to);
  }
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
  const std::shared_ptr<const grpc::AuthContext> auth = context.auth_context();
  const std::string_view pem = CertificateOf(*auth);
  auto caller = std::make_shared<Caller>();
  caller->address = AddressOf(context.peer());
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

absl::Status Callers::CheckController(const grpc::AuthContext& other_end,
                                      std::optional<NodeId> id) {
  KVORUM_ASSIGN_OR_RETURN(const std::shared_ptr<const CertificateOwner> owner,
                          OwnerOfPem(CertificateOf(other_end)));
  const std::string fault = FindRoleFault(*owner, id);
  return fault.empty() ? absl::OkStatus()
                       : MakeError(ErrorReason::CLUSTER_AUTHORIZATION_FAILED, fault);
}

std::string Callers::FindRoleFault(const CertificateOwner& owner, std::optional<NodeId> id) const {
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
  const Reading<CertificateOwner> owner = OwnerOf(certificate, settings_);
  return owner.value.has_value() ? FindRoleFault(*owner.value, id) : owner.why;
}

std::string Callers::FindServerFault(const std::string& host, const std::string& certificate) {
  const Reading<std::vector<tls::Certificate>> parsed = tls::ParseCertificates(certificate);
  if (!parsed.value.has_value()) {
    return fmt::format("the certificate of {} cannot be read: {}", host, parsed.why);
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
  Reading<CertificateOwner> owner = OwnerOf(parsed.value->front(), settings_);
  return {.owner = owner.value.has_value()
                       ? std::make_shared<const CertificateOwner>(*std::move(owner.value))
                       : nullptr,
          .fault = owner.why};
}

}  // namespace kvorum::rpc
