#include "server/kafka/net/admission.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/security/certificate_owner.h"

namespace kvorum::kafka {

Admission::Admission(const KafkaListener::Options& options, BudgetRegistry* budgets)
    : security_(options.security),
      logins_({.resource = "kafka_logins",
               .description = "Kafka connections that have not authenticated yet",
               .max_count = kMaxLogins},
              budgets),
      connections_({.resource = "kafka_connections",
                    .description = "Kafka connections",
                    .max_count = options.max_connections,
                    .setting = "kafka-max-connections"},
                   budgets),
      buffers_({.resource = "kafka_buffers",
                .description = "Kafka requests and responses in transit",
                .max_bytes = kMaxBufferedBytes},
               budgets) {
  if (options.certificates != nullptr) {
    const KafkaSecuritySettings& kafka = security_.kafka;
    tls_.emplace(options.certificates, !kafka.accepts_certificates ? ClientCertificates::kIgnored
                                       : kafka.sasl_mechanisms.empty()
                                           ? ClientCertificates::kRequired
                                           : ClientCertificates::kOptional);
  }
}

absl::StatusOr<SslHandle> Admission::Accept(const std::string& address, TimePoint now,
                                            Ticket& ticket) {
  Budget& budget = tls_.has_value() ? logins_ : connections_;
  KVORUM_ASSIGN_OR_RETURN(ticket.connection, budget.Acquire({.name = address}));
  if (!tls_.has_value()) {
    return SslHandle();
  }
  ticket.login_deadline = now + kLoginTimeout;
  SslHandle session = tls_->NewSession();
  if (session == nullptr) {
    return InvalidRequest("TLS cannot use this controller's certificates");
  }
  return session;
}

absl::Status Admission::Identify(const SSL& session, Ticket& ticket, Origin& origin) {
  ticket.chain = ClientChain(session);
  if (ticket.chain.empty()) {
    return absl::OkStatus();
  }
  Refresh();
  if (const std::string why = WhyExpired(TimePoint(), ticket); !why.empty()) {
    return InvalidRequest(why);
  }
  const Reading<rpc::CertificateOwner> owner = rpc::KafkaOwnerOf(ticket.chain.front(), security_);
  if (!owner.value.has_value()) {
    return InvalidRequest(owner.why);
  }
  origin.principal = owner.value->principal;
  origin.principal_alias = owner.value->principal_alias;
  origin.broker = owner.value->broker_id;
  return absl::OkStatus();
}

absl::Status Admission::EndLogin(BudgetOwner owner, Ticket& ticket) {
  if (ticket.login_deadline != kNever) {
    KVORUM_ASSIGN_OR_RETURN(ticket.connection, connections_.Acquire(owner));
    ticket.login_deadline = kNever;
  }
  return absl::OkStatus();
}

absl::Status Admission::Buffer(BudgetOwner owner, size_t bytes, Ticket& ticket) {
  ticket.buffer.Release();
  if (bytes > kSmallFrameBytes) {
    KVORUM_ASSIGN_OR_RETURN(ticket.buffer, buffers_.Acquire(owner, {.count = 1, .bytes = bytes}));
  }
  return absl::OkStatus();
}

void Admission::Refresh() { version_ = tls_.has_value() ? tls_->Refresh() : 0; }

std::string Admission::WhyExpired(TimePoint now, Ticket& ticket) const {
  if (now >= ticket.login_deadline) {
    return "the peer did not authenticate within 10 seconds";
  }
  // Verifying a chain costs signatures, so it is repeated only when the result can have changed.
  const tls::Time wall = std::chrono::system_clock::now();
  const bool has_expired = std::any_of(ticket.chain.begin(), ticket.chain.end(),
                                       [wall](const auto& link) { return link.not_after < wall; });
  if (ticket.chain.empty() || (ticket.checked_version == version_ && !has_expired)) {
    return "";
  }
  ticket.checked_version = version_;
  const std::string why = tls_->FindRefusal(ticket.chain, wall);
  return why.empty() ? why : "the peer's certificate is refused: " + why;
}

}  // namespace kvorum::kafka
