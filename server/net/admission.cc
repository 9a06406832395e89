#include "server/net/admission.h"

#include <chrono>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/security/tls_context.h"

namespace kvorum::net {

Admission::Admission(const Options& options, BudgetRegistry* budgets)
    : options_(options),
      logins_({.resource = options.label + "_logins",
               .description = options.title + " connections that have not authenticated yet",
               .max_count = kMaxLogins},
              budgets),
      connections_({.resource = options.label + "_connections",
                    .description = options.title + " connections",
                    .max_count = options.max_connections,
                    .setting = options.max_connections_setting},
                   budgets),
      buffers_({.resource = options.label + "_buffers",
                .description = options.title + " requests and responses in transit",
                .max_bytes = kMaxBufferedBytes},
               budgets) {
  if (options.tls.folder != nullptr) {
    tls_.emplace(options.tls);
  }
}

absl::StatusOr<SslHandle> Admission::Accept(const std::string& address, TimePoint now,
                                            Ticket& ticket) {
  const bool needs_login = tls_.has_value() || options_.needs_login;
  Budget& budget = needs_login ? logins_ : connections_;
  KVORUM_ASSIGN_OR_RETURN(ticket.connection, budget.Acquire({.name = address}));
  if (needs_login) {
    ticket.login_deadline = now + kLoginTimeout;
  }
  if (!tls_.has_value()) {
    return SslHandle();
  }
  const MutexLock lock(tls_mutex_);
  SslHandle session = tls_->NewSession(ticket.own_authorities.get());
  if (session == nullptr ||
      (ticket.own_identity != nullptr && !PresentIdentity(session.get(), *ticket.own_identity))) {
    return InvalidRequest("TLS cannot use this controller's certificates");
  }
  return session;
}

absl::StatusOr<std::optional<tls::Certificate>> Admission::Verify(const SSL& session,
                                                                  Ticket& ticket) const {
  const std::vector<tls::Certificate> sent = PeerChainOf(&session);
  if (sent.empty()) {
    return std::optional<tls::Certificate>();
  }
  const auto chain_under = [&](std::shared_ptr<const std::vector<tls::Certificate>> authorities) {
    return std::make_unique<PeerChain>(
        options_.tls.folder, sent, tls::Role::kClient,
        PeerChain::Rules{options_.tls.follows_go, std::move(authorities)});
  };
  if (ticket.own_authorities != nullptr) {
    ticket.chain = chain_under(ticket.own_authorities);
    ticket.has_own_issuer = ticket.chain->FindFault(std::chrono::system_clock::now()).empty();
  }
  if (!ticket.has_own_issuer) {
    ticket.chain = chain_under(nullptr);
  }
  // The handshake has not seen the revocation lists.
  if (const std::string fault = ticket.chain->FindFault(std::chrono::system_clock::now());
      !fault.empty()) {
    return InvalidRequest(fault);
  }
  ticket.first_to_expire = FirstToExpireOf(ticket.chain->chain());
  if (!options_.rechecks_certificates) {
    ticket.chain = nullptr;
  }
  return std::optional(sent.front());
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

}  // namespace kvorum::net
