#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/budget.h"
#include "server/base/time.h"
#include "server/config/security_settings.h"
#include "server/kafka/front/ports.h"
#include "server/kafka/net/kafka_listener.h"
#include "server/kafka/net/tls_context.h"

namespace kvorum::kafka {

// Decides which connections may stay open: it checks their certificates, and charges what they hold
// to their owners. A parked fetch or a snapshot download holds one connection and at most one
// response. Owned by KafkaListener; Kafka loop only.
class Admission {
 public:
  static constexpr size_t kMaxLogins = 1'000;
  static constexpr Duration kLoginTimeout = std::chrono::seconds(10);
  static constexpr size_t kMaxBufferedBytes = size_t{256} << 20;
  // A frame up to this size is never refused, so heartbeats pass however full the buffers are.
  static constexpr size_t kSmallFrameBytes = size_t{4} << 10;

  // What one connection holds.
  struct Ticket {
    Budget::Lease connection;
    Budget::Lease buffer;
    TimePoint login_deadline = kNever;  // kNever once the connection is charged to its principal
    std::vector<tls::Certificate> chain;
    uint64_t checked_version = 0;  // of the files against which `chain` was last checked
  };

  Admission(const KafkaListener::Options& options, BudgetRegistry* budgets);

  // Admits a new connection. Returns its TLS state, which is null on an insecure listener.
  absl::StatusOr<SslHandle> Accept(const std::string& address, TimePoint now, Ticket& ticket);
  // Adds the owner of the client's certificate, if it sent one, to `origin`.
  absl::Status Identify(const SSL& session, Ticket& ticket, Origin& origin);
  // Charges the connection to its principal, unless that was done before.
  absl::Status EndLogin(BudgetOwner owner, Ticket& ticket);
  absl::Status Buffer(BudgetOwner owner, size_t bytes, Ticket& ticket);

  // Loads renewed certificates. Call it before a round of WhyExpired.
  void Refresh();
  // Returns why an open connection must be closed, or an empty string.
  std::string WhyExpired(TimePoint now, Ticket& ticket) const;

 private:
  const SecuritySettings security_;
  std::optional<TlsContext> tls_;
  uint64_t version_ = 0;
  Budget logins_;
  Budget connections_;
  Budget buffers_;
};

}  // namespace kvorum::kafka
