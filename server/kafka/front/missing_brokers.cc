#include "server/kafka/front/missing_brokers.h"

#include <utility>

#include "server/controller/broker_supervisor.h"
#include "server/kafka/wire/requests.h"

namespace kvorum::kafka {

namespace {

using controller::Endpoints;
using controller::ProbeOutcome;

// Omits loopback listeners if there are others, because they would lead to this machine.
Endpoints PreferRemote(const Endpoints& all) {
  Endpoints remote = all;
  std::erase_if(remote, [](const v1::Endpoint& one) {
    return one.host() == "localhost" || one.host() == "::1" || one.host().starts_with("127.");
  });
  return remote.empty() ? all : remote;
}

}  // namespace

void MissingBrokers::Poll() {
  const TimePoint now = host_.now().now;
  started_ = started_.value_or(now);
  has_seen_leader_ =
      has_seen_leader_ || (state_.leader.leader_id.has_value() && !state_.is_leader());
  if (state_.is_active() && epoch_ != state_.leader.epoch) {
    BeginLeadership();
  }
  if (!state_.is_active() || (!is_held() && (missing_.empty() || now >= grace_end_))) {
    missing_.clear();
    next_probe_ = kNever;
  }
  if (now < next_probe_) {
    return;
  }
  next_probe_ = now + kProbeInterval;
  if (!is_held() && !may_be_delayed_) {
    return LookForHungController();
  }
  for (const auto& [id, broker] : state_.image.brokers->brokers) {
    if (is_held() || missing_.contains(id)) {
      const Endpoints ports = is_held() ? broker->endpoints : PreferRemote(broker->endpoints);
      prober_.Probe(ports, [this, probed = id](const ProbeOutcome& outcome) {
        // A load balancer accepts connections for a dead broker, so one refusal outweighs it.
        if (!outcome.open.empty() && (is_held() || !outcome.any_refused)) {
          NoteRunning(probed);
        }
      });
    }
  }
}

void MissingBrokers::BeginLeadership() {
  const TimePoint now = host_.now().now;
  epoch_ = state_.leader.epoch;
  // After a take-over or a restart of all controllers, the fate of the last leader is unknown.
  may_be_delayed_ = !std::exchange(has_seen_leader_, true) || now < *started_ + kAddressCacheTime;
  grace_end_ = now + controller::kMaxFirstSession;
  next_probe_ = is_held() ? now : now + kFirstProbe;
  missing_.clear();
  for (const auto& [id, broker] : state_.image.brokers->brokers) {
    if (!broker->is_fenced && state_.is_open()) {
      missing_.insert(id);
    }
  }
}

void MissingBrokers::LookForHungController() {
  const auto probe_absent = [this](const absl::StatusOr<v1::DescribeQuorumResponse>& quorum) {
    Endpoints absent;
    for (const v1::ReplicaStatus& replica :
         quorum.ok() ? quorum->voters() : v1::DescribeQuorumResponse::default_instance().voters()) {
      const v1::KafkaVoter* voter = state_.image.kafka.FindVoter(replica.node_id());
      const std::chrono::milliseconds age(replica.last_heard_age_ms());
      if (voter != nullptr && (age.count() < 0 || age >= 2 * kProbeInterval)) {
        absent.emplace_back().set_host(voter->host());
        absent.back().set_port(voter->port());
      }
    }
    prober_.Probe(absent, [this](const ProbeOutcome& outcome) {
      if (!outcome.all_refused) {
        may_be_delayed_ = true;
        next_probe_ = host_.now().now;
      }
    });
  };
  backend_.DescribeQuorum(DescribeQuorumRequest::kApi.name, probe_absent);
}

void MissingBrokers::NoteRunning(BrokerId broker) {
  if (state_.is_active() && (is_held() || missing_.contains(broker))) {
    backend_.NoteAlive(broker);
  }
}

}  // namespace kvorum::kafka
