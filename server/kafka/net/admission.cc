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
      on_users_(options.on_users),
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
    tls_.emplace(options.certificates, security_.kafka.client_certificates);
  }
}

void Admission::ShareUsers(const std::vector<Fact>& facts) const {
  for (const Fact& fact : facts) {
    if (const auto* image = std::get_if<ImageSummary>(&fact); image != nullptr && on_users_) {
      on_users_(image->credentials);
    }
  }
}

absl::StatusOr<SslHandle> Admission::Accept(const std::string& address, TimePoint now,
                                            Ticket& ticket) {
  const bool needs_login = tls_.has_value() || security_.needs_login();
  Budget& budget = needs_login ? logins_ : connections_;
  KVORUM_ASSIGN_OR_RETURN(ticket.connection, budget.Acquire({.name = address}));
  if (needs_login) {
    ticket.login_deadline = now + kLoginTimeout;
  }
  if (!tls_.has_value()) {
    return SslHandle();
  }
  SslHandle session = tls_->NewSession();
  if (session == nullptr) {
    return InvalidRequest("TLS cannot use this controller's certificates");
  }
  return session;
}

absl::Status Admission::Identify(const SSL& session, Ticket& ticket, Origin& origin) {
  const std::vector<tls::Certificate> sent = PeerChainOf(&session);
  if (sent.empty()) {
    return absl::OkStatus();
  }
  // The handshake has not seen the revocation lists.
  ticket.chain = std::make_unique<PeerChain>(certificates_, sent, tls::Role::kClient);
  if (const std::string fault = ticket.chain->FindFault(std::chrono::system_clock::now());
      !fault.empty()) {
    return InvalidRequest(fault);
  }
  ticket.first_to_expire = FirstToExpireOf(ticket.chain->chain());
  if (!security_.kafka.rechecks_certificates) {
    ticket.chain = nullptr;
  }
  if (security_.needs_login()) {
    return absl::OkStatus();  // the login names the principal
  }
  const Reading<CertificateOwner> owner = KafkaOwnerOf(sent.front(), security_);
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

absl::Status Admission::Buffer(BudgetOwner owner, size_t bytes, bool vital, Ticket& ticket) {
  ticket.buffer.Release();
  if (bytes > kSmallFrameBytes) {
    const Amount amount{.count = 1, .bytes = bytes};
    KVORUM_ASSIGN_OR_RETURN(ticket.buffer, buffers_.Acquire(owner, vital ? Amount() : amount));
    ticket.buffer.Resize(amount);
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
