#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/budget.h"
#include "server/base/mutex.h"
#include "server/base/time.h"
#include "server/net/tls_context.h"
#include "server/security/peer_chain.h"

namespace kvorum::net {

// Decides which connections may stay open: it checks their certificates, and charges what they hold
// to their owners. Thread-safe, but one thread at a time may use a ticket.
class Admission {
 public:
  static constexpr size_t kMaxLogins = 1'000;
  static constexpr Duration kLoginTimeout = std::chrono::seconds(10);
  static constexpr size_t kMaxBufferedBytes = size_t{256} << 20;
  // A frame up to this size is never refused, so heartbeats pass however full the buffers are.
  static constexpr size_t kSmallFrameBytes = size_t{4} << 10;

  struct Options {
    std::string label;  // starts the names of the budgets, such as "kafka"
    std::string title;  // names the protocol in errors, such as "Kafka"
    size_t max_connections = 0;
    std::string max_connections_setting;
    bool needs_login = false;           // clients authenticate even without TLS
    bool rechecks_certificates = true;  // a connection ends when its certificate becomes invalid
    TlsContext::Options tls;
  };

  // The resources and the certificates of one connection.
  struct Ticket {
    Budget::Lease connection;
    Budget::Lease buffer;
    TimePoint login_deadline = kNever;  // kNever once the connection is charged to its principal
    std::unique_ptr<PeerChain> chain;   // null if it is not verified again
    std::optional<Validity> first_to_expire;  // of the client's certificates
    // The CAs that only this connection's port trusts, or null. Set them before Accept.
    std::shared_ptr<const std::vector<tls::Certificate>> own_authorities;
    bool has_own_issuer = false;  // one of those has issued the client's certificate
    // The server certificate of this connection's port, or null. Set it before Accept.
    std::shared_ptr<const tls::Identity> own_identity;
  };

  Admission(const Options& options, BudgetRegistry* budgets);

  // Admits a new connection. Returns its TLS state, which is null on a listener without TLS.
  absl::StatusOr<SslHandle> Accept(const std::string& address, TimePoint now, Ticket& ticket);
  // Verifies the client's certificate after the handshake. Returns it, or nullopt if there is none.
  absl::StatusOr<std::optional<tls::Certificate>> Verify(const SSL& session, Ticket& ticket) const;
  // Charges the connection to its principal, unless that was done before.
  absl::Status EndLogin(BudgetOwner owner, Ticket& ticket);
  // Never refuses `vital` bytes, such as the response to a committed write.
  absl::Status Buffer(BudgetOwner owner, size_t bytes, bool vital, Ticket& ticket);

  // Returns why an open connection must be closed, or an empty string.
  static std::string WhyExpired(TimePoint now, const Ticket& ticket);

 private:
  const Options options_;
  Mutex tls_mutex_;  // for the calls of `tls_`
  std::optional<TlsContext> tls_;
  Budget logins_;
  Budget connections_;
  Budget buffers_;
};

}  // namespace kvorum::net
