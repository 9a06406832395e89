#include "server/kafka/front/early_fencing.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "server/base/errors.h"
#include "server/kafka/wire/broker_messages.h"
#include "server/metadata/topics/topic_settings.h"

namespace kvorum::kafka {
namespace {

// Returns true if fencing `broker` would allow a replica that is not in sync to become a leader.
bool RisksUncleanElection(const MetadataImage& image, BrokerId broker) {
  bool is_at_risk = false;
  image.topics().VisitHostedBy(
      broker, PartitionKey(), [&](const Topic& topic, int32_t, const Partition& partition) {
        is_at_risk = partition.leader == broker && partition.isr.size() == 1 &&
                     partition.replicas.size() > 1 && IsUncleanElectionEnabled(image, topic);
        return !is_at_risk;
      });
  return is_at_risk;
}

}  // namespace

bool EarlyFencing::IsCurrent(BrokerId broker, const Watch& watch) const {
  const Broker* registered = state_.image.brokers->Find(broker);
  return registered != nullptr && registered->is_active() && registered->epoch == watch.epoch;
}

EarlyFencing::Watch* EarlyFencing::Find(BrokerId broker) {
  const auto found = watches_.find(broker);
  return found != watches_.end() && IsCurrent(broker, found->second) ? &found->second : nullptr;
}

EarlyFencing::Watch* EarlyFencing::Find(BrokerId broker, uint64_t id) {
  Watch* watch = Find(broker);
  return watch != nullptr && watch->id == id ? watch : nullptr;
}

bool EarlyFencing::IsConnected(const Watch& watch) const {
  return std::ranges::any_of(watch.connections, [this](ConnectionId connection) {
    return !fencing_host_->HasHungUp(connection);
  });
}

bool EarlyFencing::IsAnotherDisconnected(BrokerId broker) const {
  return std::ranges::any_of(watches_, [&](const auto& other) {
    return other.first != broker && IsCurrent(other.first, other.second) &&
           !IsConnected(other.second);
  });
}

void EarlyFencing::OnFetch(ConnectionId connection, BrokerId broker,
                           const RequestContext& context) {
  if (fencing_host_ == nullptr || !state_.is_active() || !state_.is_open()) {
    return;
  }
  const Broker* registered = state_.image.brokers->Find(broker);
  if (registered == nullptr) {
    return;
  }
  Watch& watch = watches_[broker];
  if (watch.id == 0 || watch.epoch != registered->epoch) {
    watch = {.id = ++last_watch_id_,
             .epoch = registered->epoch,
             .connections = std::move(watch.connections)};
  }
  watch.context = context;
  watch.connections.insert(connection);
  if (registered->is_active() && !watch.is_probing && !watch.is_dead && probes_ < kMaxProbes &&
      host_.now().now >= watch.next_survey) {
    Survey(broker, watch);
  }
}

void EarlyFencing::OnHeartbeat(ConnectionId connection, BrokerId broker, BrokerEpoch epoch,
                               const RequestContext& context) {
  if (const auto found = watches_.find(broker);
      found != watches_.end() && found->second.epoch == epoch) {
    found->second.is_dead = false;
  }
  OnFetch(connection, broker, context);
}

void EarlyFencing::OnRegistration(BrokerId broker, const Uuid& incarnation) {
  Watch* watch = Find(broker);
  if (watch != nullptr && watch->is_dead && !IsConnected(*watch) &&
      state_.image.brokers->Find(broker)->incarnation != incarnation) {
    Fence(broker, *watch);
  }
}

void EarlyFencing::OnClosed(ConnectionId connection) {
  for (auto& [broker, watch] : watches_) {
    if (watch.connections.erase(connection) > 0) {
      watch.check_at = std::min(watch.check_at, host_.now().now + kSettleTime);
      next_check_ = std::min(next_check_, watch.check_at);
    }
  }
}

void EarlyFencing::Poll() {
  if (!state_.is_active() || leader_epoch_ != state_.leader.epoch) {
    leader_epoch_ = state_.leader.epoch;
    watches_.clear();
    next_check_ = kNever;
  }
  const TimePoint now = host_.now().now;
  if (now < next_check_) {
    return;
  }
  next_check_ = kNever;
  std::erase_if(watches_, [this](const auto& entry) {
    return entry.second.connections.empty() && !IsCurrent(entry.first, entry.second);
  });
  for (auto& [broker, watch] : watches_) {
    if (watch.check_at <= now && watch.is_probing) {
      watch.check_at = now + kSettleTime;
    } else if (watch.check_at <= now) {
      watch.check_at = kNever;
      Check(broker, watch);
    }
    next_check_ = std::min(next_check_, watch.check_at);
  }
}

void EarlyFencing::ProbeAll(BrokerId broker, Watch& watch, const Endpoints& endpoints,
                            std::function<void(Watch&, ProbeOutcome)> done) {
  struct Round {
    size_t pending = 0;
    ProbeOutcome outcome;
    std::function<void(Watch&, ProbeOutcome)> done;
  };
  const auto round = std::make_shared<Round>(Round{endpoints.size(), {}, std::move(done)});
  watch.is_probing = !endpoints.empty();
  probes_ += endpoints.size();
  for (const v1::Endpoint& endpoint : endpoints) {
    const auto on_result = [this, broker, id = watch.id, round, endpoint](PortState port) {
      --probes_;
      if (port == PortState::kOpen) {
        round->outcome.open.push_back(endpoint);
      }
      round->outcome.all_refused = round->outcome.all_refused && port == PortState::kRefused;
      const auto probed = watches_.find(broker);
      if (--round->pending > 0 || probed == watches_.end() || probed->second.id != id) {
        return;
      }
      probed->second.is_probing = false;
      if (IsCurrent(broker, probed->second)) {
        round->done(probed->second, std::move(round->outcome));
      }
    };
    fencing_host_->TryPort(endpoint.host(), static_cast<uint16_t>(endpoint.port()), on_result);
  }
}

void EarlyFencing::Survey(BrokerId broker, Watch& watch) {
  ProbeAll(broker, watch, state_.image.brokers->Find(broker)->endpoints,
           [this](Watch& surveyed, ProbeOutcome outcome) {
             surveyed.reachable = std::move(outcome.open);
             const bool is_reached = !surveyed.reachable.empty();
             surveyed.next_survey =
                 host_.now().now + (is_reached ? kSurveyInterval : surveyed.survey_retry);
             surveyed.survey_retry = is_reached
                                         ? kFirstSurveyRetry
                                         : std::min(2 * surveyed.survey_retry, kSurveyInterval);
           });
}

void EarlyFencing::Check(BrokerId broker, Watch& watch) {
  if (!IsCurrent(broker, watch) || watch.is_dead || watch.reachable.empty() || IsConnected(watch)) {
    return;
  }
  ProbeAll(broker, watch, watch.reachable,
           [this, broker](Watch& checked, const ProbeOutcome& outcome) {
             if (outcome.all_refused && !IsConnected(checked)) {
               OnDead(broker, checked);
             }
           });
}

// A proxy that stops looks like the death of every broker behind it.
void EarlyFencing::OnDead(BrokerId broker, Watch& watch) {
  watch.is_dead = true;
  const TimePoint now = host_.now().now;
  if (IsAnotherDisconnected(broker)) {
    fencing_host_->OnNotFenced(broker, "another broker has lost its connections too");
  } else if (now < next_fencing_) {
    fencing_host_->OnNotFenced(broker, "a broker was fenced early within the last session timeout");
  } else {
    next_fencing_ = now + state_.config.broker_session_timeout;
    FenceIfSafe(broker, watch);
  }
}

void EarlyFencing::FenceIfSafe(BrokerId broker, const Watch& watch) {
  const auto decide = [this, broker, id = watch.id](const absl::StatusOr<ImagePtr>& image) {
    // The limit was reserved for this fencing, and applies only if it happens.
    const TimePoint reserved = std::exchange(next_fencing_, TimePoint());
    Watch* dead = Find(broker, id);
    if (dead == nullptr || !dead->is_dead || IsConnected(*dead)) {
      return;
    }
    if (!image.ok()) {
      fencing_host_->OnNotFenced(broker, MessageOf(image.status()));
    } else if (RisksUncleanElection(**image, broker)) {
      fencing_host_->OnNotFenced(broker,
                                 "it is the only in-sync replica of a partition that allows "
                                 "unclean leader elections");
    } else {
      next_fencing_ = reserved;
      Fence(broker, *dead);
    }
  };
  backend_.ReadImage(BrokerHeartbeatRequest::kApi.name, decide);
}

// A heartbeat with both flags fences the broker and ends its session, so that its next incarnation
// can register. If the broker is alive after all, its own next heartbeat unfences it.
void EarlyFencing::Fence(BrokerId broker, Watch& watch) {
  watch.is_dead = false;  // a repeated registration must not fence it again
  v1::HeartbeatRequest last;
  last.set_broker_id(broker.value());
  last.set_broker_epoch(watch.epoch.value());
  last.set_want_fence(true);
  last.set_want_shutdown(true);
  backend_.Report(BrokerHeartbeatRequest::kApi.name, std::move(last), watch.context,
                  [this, broker](const absl::StatusOr<controller::BrokerReportReply>& reply) {
                    if (reply.ok()) {
                      fencing_host_->OnFenced(broker);
                    } else {
                      fencing_host_->OnNotFenced(broker, MessageOf(reply.status()));
                    }
                  });
}

}  // namespace kvorum::kafka
