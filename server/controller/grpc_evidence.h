#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "server/controller/broker_network.h"
#include "server/controller/broker_sessions.h"
#include "server/controller/early_fencing.h"
#include "server/leader/plan.h"

namespace kvorum::controller {

// Gives EarlyFencing the evidence about gRPC brokers (metadata rule B16). A broker counts as
// disconnected from the cancellation of its HoldSession call until its next request. Owned by
// BrokerSupervisor; loop thread only. Deterministic.
class GrpcEvidence final : private FencingEvidence {
 public:
  using SessionEnder = std::function<void(TimePoint, BrokerId, BrokerEpoch)>;

  // Fences no broker if `network` is null.
  GrpcEvidence(const Plan& plan, BrokerSessions& sessions, Duration session_timeout,
               BrokerNetwork* network, SessionEnder end_session);

  // Watches a registered broker that has asked for early fencing in a call from `peer`.
  void Watch(BrokerId broker, const std::string& peer);
  void Forget(BrokerId broker);
  void Clear();

  // Takes a valid request of the broker's current incarnation.
  void OnContact(BrokerId broker);
  void OnDisconnected(BrokerId broker);

  void Poll() { fencing_.Poll(); }
  TimePoint NextDeadline() const { return fencing_.NextDeadline(); }

 private:
  bool IsWatched(BrokerId broker) const { return peers_.contains(broker); }
  void TryPort(const std::string& host, uint16_t port, std::function<void(PortState)> done);

  // FencingEvidence
  TimePoint now() const override { return sessions_.now(); }
  const BrokersImage& brokers() const override { return plan_.latest()->brokers(); }
  Endpoints PortsOf(const Broker& broker) const override;
  bool HasHungUp(ConnectionId connection) const override;
  std::optional<Duration> ProbeSilence(ConnectionId connection) override;
  void ConfirmQuorum(Confirmed done) override;
  void EndSession(BrokerId broker, BrokerEpoch epoch, std::string_view reason) override;
  void OnNotFenced(BrokerId broker, std::string_view reason) override;

  const Plan& plan_;
  BrokerSessions& sessions_;
  BrokerNetwork* const network_;
  const SessionEnder end_session_;
  std::map<BrokerId, std::string> peers_;  // of the latest HoldSession calls
  PortProber prober_;
  EarlyFencing fencing_;
};

}  // namespace kvorum::controller
