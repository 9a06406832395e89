#pragma once

#include <optional>
#include <string_view>

#include "server/controller/early_fencing.h"
#include "server/kafka/front/cluster_state.h"

namespace kvorum::kafka {

// Gives controller::EarlyFencing the evidence about Kafka brokers, which comes from the connections
// that carry their fetches and heartbeats. Owned by Front.
class KafkaEvidence final : private controller::FencingEvidence {
 public:
  // Does nothing if `fencing_host` is null.
  KafkaEvidence(const ClusterState& state, Backend& backend, Host& host,
                controller::PortProber& prober, FencingHost* fencing_host);

  // These take authorized requests of `broker`.
  void OnFetch(ConnectionId connection, BrokerId broker);
  void OnHeartbeat(ConnectionId connection, BrokerId broker, BrokerEpoch epoch);
  void OnRegistration(BrokerId broker, const Uuid& incarnation) {
    fencing_.OnRegistration(broker, incarnation);
  }
  void OnClosed(ConnectionId connection) { fencing_.OnClosed(connection); }

  // Call it when the state has changed, and at NextDeadline().
  void Poll();
  TimePoint NextDeadline() const { return fencing_.NextDeadline(); }

 private:
  bool is_watching() const {
    return fencing_host_ != nullptr && state_.is_active() && state_.is_open();
  }

  // FencingEvidence
  TimePoint now() const override { return host_.now().now; }
  const BrokersImage& brokers() const override { return *state_.image.brokers; }
  controller::Endpoints PortsOf(const Broker& broker) const override { return broker.endpoints; }
  bool HasHungUp(ConnectionId connection) const override {
    return fencing_host_->HasHungUp(connection);
  }
  std::optional<Duration> ProbeSilence(ConnectionId connection) override {
    return fencing_host_->ProbeSilence(connection);
  }
  void ConfirmQuorum(Confirmed done) override;
  void EndSession(BrokerId broker, BrokerEpoch epoch, std::string_view reason) override;
  void OnNotFenced(BrokerId broker, std::string_view reason) override {
    fencing_host_->OnNotFenced(broker, reason);
  }
  void OnSurveyed(BrokerId broker, const controller::Endpoints& reachable) override;

  const ClusterState& state_;
  Backend& backend_;
  Host& host_;
  FencingHost* const fencing_host_;
  Epoch leader_epoch_{-1};
  controller::EarlyFencing fencing_;
};

}  // namespace kvorum::kafka
