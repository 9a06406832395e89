#pragma once

#include <cstddef>
#include <functional>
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
#include "server/security/peer_chain.h"

namespace kvorum::kafka {

// Decides which connections may stay open: it checks their certificates, and charges what they hold
// to their owners. Batches and snapshots are shared by all responses, so they are not charged.
// Owned by KafkaListener; Kafka loop only.
class Admission {
 public:
  static constexpr size_t kMaxLogins = 1'000;
  static constexpr Duration kLoginTimeout = std::chrono::seconds(10);
  static constexpr size_t kMaxBufferedBytes = size_t{256} << 20;
  // A frame up to this size is never refused, so heartbeats pass however full the buffers are.
  static constexpr size_t kSmallFrameBytes = size_t{4} << 10;

  // The resources and the certificates of one connection.
  struct Ticket {
    Budget::Lease connection;
    Budget::Lease buffer;
    TimePoint login_deadline = kNever;  // kNever once the connection is charged to its principal
    std::unique_ptr<PeerChain> chain;   // null if it is not verified again
    std::optional<Validity> first_to_expire;  // of the client's certificates
  };

  Admission(const KafkaListener::Options& options, BudgetRegistry* budgets);

  // Passes the SCRAM users in `facts` to Options::on_users.
  void ShareUsers(const std::vector<Fact>& facts) const;

  // Admits a new connection. Returns its TLS state, which is null on a listener without TLS.
  absl::StatusOr<SslHandle> Accept(const std::string& address, TimePoint now, Ticket& ticket);
  // Adds the owner of the client's certificate, if it sent one, to `origin`.
  absl::Status Identify(const SSL& session, Ticket& ticket, Origin& origin);
  // Charges the connection to its principal, unless that was done before.
  absl::Status EndLogin(BudgetOwner owner, Ticket& ticket);
  // Never refuses `vital` bytes, such as the response to a committed write.
  absl::Status Buffer(BudgetOwner owner, size_t bytes, bool vital, Ticket& ticket);

  // Returns why an open connection must be closed, or an empty string.
  static std::string WhyExpired(TimePoint now, const Ticket& ticket);

 private:
  const SecuritySettings security_;
  const std::shared_ptr<const CertificateFolder> certificates_;
  const std::function<void(SharedImage<CredentialsImage>)> on_users_;
  std::optional<TlsContext> tls_;
  Budget logins_;
  Budget connections_;
  Budget buffers_;
};

}  // namespace kvorum::kafka
