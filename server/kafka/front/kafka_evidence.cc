#include "server/kafka/front/kafka_evidence.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "server/kafka/wire/broker_messages.h"

namespace kvorum::kafka {
namespace {

std::string DescribeSurvey(const controller::Endpoints& reachable) {
  if (reachable.empty()) {
    return "cannot detect a crash, because the controller reaches none of its ports";
  }
  std::string ports;
  for (const v1::Endpoint& endpoint : reachable) {
    ports += fmt::format("{}{}:{}", ports.empty() ? "" : " or ", endpoint.host(), endpoint.port());
  }
  return fmt::format("detects a crash, unless a load balancer keeps {} open", ports);
}

}  // namespace

KafkaEvidence::KafkaEvidence(const ClusterState& state, Backend& backend, Host& host,
                             controller::PortProber& prober, FencingHost* fencing_host)
    : state_(state),
      backend_(backend),
      host_(host),
      fencing_host_(fencing_host),
      fencing_({.session_timeout = state.config.broker_session_timeout,
                .silence_timeout = state.config.silence_timeout,
                .expects_fetches = true},
               *this, prober) {}

void KafkaEvidence::OnFetch(ConnectionId connection, BrokerId broker) {
  if (is_watching()) {
    fencing_.OnFetch(connection, broker);
  }
}

void KafkaEvidence::OnHeartbeat(ConnectionId connection, BrokerId broker, BrokerEpoch epoch) {
  if (is_watching()) {
    fencing_.OnHeartbeat(connection, broker, epoch);
  }
}

void KafkaEvidence::Poll() {
  if (!state_.is_active() || leader_epoch_ != state_.leader.epoch) {
    leader_epoch_ = state_.leader.epoch;
    fencing_.Clear();
  }
  fencing_.Poll();
}

// The read is linearizable, so it needs a majority of the voters.
void KafkaEvidence::ConfirmQuorum(Confirmed done) {
  backend_.ReadImage(BrokerHeartbeatRequest::kApi.name, std::move(done));
}

void KafkaEvidence::EndSession(BrokerId broker, BrokerEpoch epoch, std::string_view reason) {
  backend_.EndSession(broker, epoch);
  fencing_host_->OnFenced(broker, reason);
}

void KafkaEvidence::OnSurveyed(BrokerId broker, const controller::Endpoints& reachable) {
  backend_.NoteEarlyFencing(broker, DescribeSurvey(reachable));
}

}  // namespace kvorum::kafka
