#include "server/kafka/net/admission.h"

#include <chrono>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/security/certificate_owner.h"
#include "server/security/tls_context.h"

namespace kvorum::kafka {

Admission::Admission(const KafkaListener::Options& options, BudgetRegistry* budgets)
    : security_(options.security),
      certificates_(options.certificates),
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
  const std::vector<tls::Certificate> sent = rpc::PeerChainOf(&session);
  if (sent.empty()) {
    return absl::OkStatus();
  }
  // The handshake has not seen the revocation lists.
  ticket.chain = std::make_unique<rpc::PeerChain>(certificates_, sent, tls::Role::kClient);
  if (const std::string fault = ticket.chain->FindFault(std::chrono::system_clock::now());
      !fault.empty()) {
    return InvalidRequest(fault);
  }
  ticket.first_to_expire = rpc::FirstToExpireOf(ticket.chain->chain());
  const Reading<rpc::CertificateOwner> owner = rpc::KafkaOwnerOf(sent.front(), security_);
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

std::string Admission::WhyExpired(TimePoint now, const Ticket& ticket) {
  if (now >= ticket.login_deadline) {
    return "the peer did not authenticate within 10 seconds";
  }
  return ticket.chain == nullptr ? "" : ticket.chain->FindFault(std::chrono::system_clock::now());
}

}  // namespace kvorum::kafka
