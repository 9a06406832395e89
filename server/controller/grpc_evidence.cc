#include "server/controller/grpc_evidence.h"

#include <utility>

namespace kvorum::controller {
namespace {

// A broker is responsive while it has been silent for at most half of this time. Between its
// heartbeats, a healthy one can be silent for a second plus the round trip of a keepalive.
constexpr Duration kSilenceTimeout = std::chrono::milliseconds(2400);
// gRPC closes the connection of a process that leaves a ping unanswered for 5 seconds.
constexpr Duration kPauseLimit = std::chrono::seconds(4);

// Only one connection of a broker is watched, so the broker's id identifies it.
FencingEvidence::ConnectionId ConnectionOf(BrokerId broker) {
  return static_cast<FencingEvidence::ConnectionId>(broker.value());
}

BrokerId BrokerOf(FencingEvidence::ConnectionId connection) {
  return BrokerId(static_cast<int32_t>(connection));
}

}  // namespace

GrpcEvidence::GrpcEvidence(const Plan& plan, BrokerSessions& sessions, Duration session_timeout,
                           BrokerNetwork* network, SessionEnder end_session)
    : plan_(plan),
      sessions_(sessions),
      network_(network),
      end_session_(std::move(end_session)),
      prober_(std::bind_front(&GrpcEvidence::TryPort, this)),
      fencing_({.session_timeout = session_timeout,
                .silence_timeout = kSilenceTimeout,
                .is_opt_in = true,
                .probes_silent_brokers = true,
                .pause_limit = kPauseLimit},
               *this, prober_) {}

void GrpcEvidence::Watch(BrokerId broker, const std::string& peer) { peers_[broker] = peer; }

void GrpcEvidence::Forget(BrokerId broker) {
  OnDisconnected(broker);
  peers_.erase(broker);
}

void GrpcEvidence::Clear() {
  peers_.clear();
  fencing_.Clear();
}

void GrpcEvidence::OnContact(BrokerId broker) {
  if (network_ != nullptr && IsWatched(broker)) {
    fencing_.OnHeartbeat(ConnectionOf(broker), broker, brokers().Find(broker)->epoch);
  }
}

void GrpcEvidence::OnDisconnected(BrokerId broker) {
  if (IsWatched(broker)) {
    fencing_.OnClosed(ConnectionOf(broker));
  }
}

void GrpcEvidence::TryPort(const std::string& host, uint16_t port,
                           std::function<void(PortState)> done) {
  network_->TryPort(host, port, [this, done = std::move(done)](Now later, PortState state) {
    sessions_.Advance(later.now);
    done(state);
  });
}

// HoldSessionRequest.early_fencing consents to probes of the first endpoint only.
Endpoints GrpcEvidence::PortsOf(const Broker& broker) const { return {broker.endpoints.front()}; }

bool GrpcEvidence::HasHungUp(ConnectionId connection) const {
  return sessions_.IsKnownGone(BrokerOf(connection));
}

std::optional<Duration> GrpcEvidence::ProbeSilence(ConnectionId connection) {
  return network_->ProbeSilence(peers_.at(BrokerOf(connection)));
}

void GrpcEvidence::ConfirmQuorum(Confirmed done) {
  network_->ConfirmQuorum([this, done = std::move(done)](Now later, const absl::Status& status) {
    sessions_.Advance(later.now);
    if (!status.ok()) {
      done(status);
    } else if (plan_.is_started()) {
      done(plan_.latest());
    }
  });
}

void GrpcEvidence::EndSession(BrokerId broker, BrokerEpoch epoch, std::string_view reason) {
  end_session_(now(), broker, epoch);
  network_->OnFenced(broker, reason);
}

void GrpcEvidence::OnNotFenced(BrokerId broker, std::string_view reason) {
  network_->OnNotFenced(broker, reason);
}

}  // namespace kvorum::controller
