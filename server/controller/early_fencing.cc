#include "server/controller/early_fencing.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/commands/partitions/topic_settings.h"

namespace kvorum::controller {

bool EarlyFencing::IsCurrent(BrokerId broker, const Watch& watch) const {
  const Broker* registered = evidence_.brokers().Find(broker);
  return registered != nullptr && registered->is_active() && registered->epoch == watch.epoch;
}

EarlyFencing::Watch* EarlyFencing::Find(BrokerId broker) {
  const auto found = watches_.find(broker);
  return found != watches_.end() && IsCurrent(broker, found->second) ? &found->second : nullptr;
}

bool EarlyFencing::IsConnected(const Watch& watch) const {
  return std::ranges::any_of(watch.connections, [this](ConnectionId connection) {
    return !evidence_.HasHungUp(connection);
  });
}

bool EarlyFencing::IsAnotherDisconnected(BrokerId broker) const {
  return std::ranges::any_of(watches_, [&](const auto& other) {
    return other.first != broker && IsCurrent(other.first, other.second) &&
           !IsConnected(other.second);
  });
}

std::optional<Duration> EarlyFencing::ProbeSilence(const Watch& watch) {
  if (evidence_.now() - watch.last_request < kQuietTime) {
    return Duration::zero();
  }
  Duration shortest = Duration::max();
  for (const ConnectionId connection : watch.connections) {
    shortest = std::min(shortest, evidence_.ProbeSilence(connection).value_or(shortest));
  }
  return shortest == Duration::max() ? std::nullopt : std::optional(shortest);
}

EarlyFencing::Watch* EarlyFencing::NoteRequest(ConnectionId connection, BrokerId broker) {
  const Broker* registered = evidence_.brokers().Find(broker);
  if (registered == nullptr) {
    return nullptr;
  }
  const TimePoint now = evidence_.now();
  Watch& watch = watches_[broker];
  if (watch.id == 0 || watch.epoch != registered->epoch) {
    watch = {.id = ++last_watch_id_,
             .epoch = registered->epoch,
             .connections = std::move(watch.connections),
             .last_fetch = now};
  }
  watch.connections.insert(connection);
  watch.last_request = now;
  next_scan_ = std::min(next_scan_, now + kScanInterval);
  if (registered->is_active() && !watch.is_probing && watch.failure == Failure::kNone &&
      !prober_.is_busy() && now >= watch.next_survey) {
    Survey(broker, watch);
  }
  return &watch;
}

void EarlyFencing::OnFetch(ConnectionId connection, BrokerId broker) {
  if (Watch* watch = NoteRequest(connection, broker)) {
    watch->last_fetch = watch->last_request;
  }
}

void EarlyFencing::OnHeartbeat(ConnectionId connection, BrokerId broker, BrokerEpoch epoch) {
  if (Watch* watch = NoteRequest(connection, broker); watch != nullptr && watch->epoch == epoch) {
    watch->failure = Failure::kNone;
  }
}

void EarlyFencing::OnRegistration(BrokerId broker, const Uuid& incarnation) {
  const Watch* watch = Find(broker);
  if (watch != nullptr && watch->failure == Failure::kDisconnected && !IsConnected(*watch) &&
      evidence_.brokers().Find(broker)->incarnation != incarnation) {
    Fence(broker, *watch);
  }
}

void EarlyFencing::OnClosed(ConnectionId connection) {
  for (auto& [broker, watch] : watches_) {
    if (watch.connections.erase(connection) > 0) {
      // A connection with a parked Fetch reports its end late, which must not restart the wait.
      watch.last_close = watch.last_close > watch.last_request ? watch.last_close : evidence_.now();
      ScheduleCheck(watch, kSettleTime);
    }
  }
}

void EarlyFencing::ScheduleCheck(Watch& watch, Duration delay) {
  watch.check_at = std::min(watch.check_at, evidence_.now() + delay);
  next_check_ = std::min(next_check_, watch.check_at);
}

void EarlyFencing::Clear() {
  watches_.clear();
  next_check_ = next_scan_ = kNever;
  undisturbed_since_ = evidence_.now();
}

void EarlyFencing::Poll() {
  const TimePoint now = evidence_.now();
  if (now >= next_scan_) {
    Scan();
  }
  if (now < next_check_) {
    return;
  }
  next_check_ = kNever;
  for (auto& [broker, watch] : watches_) {
    if (watch.check_at <= now && watch.is_probing) {
      watch.check_at = now + kSettleTime;
    } else if (watch.check_at <= now) {
      watch.check_at = kNever;
      CheckPorts(broker, watch);
    }
    next_check_ = std::min(next_check_, watch.check_at);
  }
}

void EarlyFencing::ProbeAll(BrokerId broker, Watch& watch, const Endpoints& endpoints,
                            std::function<void(Watch&, ProbeOutcome)> done) {
  watch.is_probing = true;
  prober_.Probe(endpoints,
                [this, broker, id = watch.id, done = std::move(done)](ProbeOutcome outcome) {
                  const auto probed = watches_.find(broker);
                  if (probed == watches_.end() || probed->second.id != id) {
                    return;
                  }
                  probed->second.is_probing = false;
                  if (IsCurrent(broker, probed->second)) {
                    done(probed->second, std::move(outcome));
                  }
                });
}

void EarlyFencing::Survey(BrokerId broker, Watch& watch) {
  ProbeAll(broker, watch, evidence_.PortsOf(*evidence_.brokers().Find(broker)),
           [this, broker](Watch& surveyed, ProbeOutcome outcome) {
             evidence_.OnSurveyed(broker, outcome.open);
             surveyed.reachable = std::move(outcome.open);
             const bool is_reached = !surveyed.reachable.empty();
             surveyed.next_survey =
                 evidence_.now() + (is_reached ? kSurveyInterval : surveyed.survey_retry);
             surveyed.survey_retry = is_reached
                                         ? kFirstSurveyRetry
                                         : std::min(2 * surveyed.survey_retry, kSurveyInterval);
           });
}

void EarlyFencing::CheckPorts(BrokerId broker, Watch& watch) {
  if (!IsCurrent(broker, watch) || watch.failure != Failure::kNone || watch.reachable.empty() ||
      IsConnected(watch)) {
    return;
  }
  ProbeAll(
      broker, watch, watch.reachable, [this, broker](Watch& checked, const ProbeOutcome& outcome) {
        KVORUM_MUTANT(OpenPortFenced, return OnDisconnected(broker, checked));
        // Without a refusal, the failure could also be in a proxy or in this controller's
        // network, or the broker could be paused and have a full accept queue.
        const bool is_doubtful = IsAnotherDisconnected(broker) ||
                                 undisturbed_since_ > checked.last_close ||
                                 checked.last_close - checked.last_request > options_.pause_limit;
        if (!outcome.open.empty() || IsConnected(checked) ||
            (!outcome.all_refused && is_doubtful)) {
          return;
        }
        if (outcome.all_refused || evidence_.now() >= checked.last_close + kReconnectTime) {
          OnDisconnected(broker, checked);
        } else {
          ScheduleCheck(checked, kScanInterval);
        }
      });
}

// A proxy that stops looks like the death of every broker behind it.
void EarlyFencing::OnDisconnected(BrokerId broker, Watch& watch) {
  watch.failure = Failure::kDisconnected;
  if (IsAnotherDisconnected(broker)) {
    evidence_.OnNotFenced(broker, "another broker has lost its connections too");
  } else {
    FenceIfSafe(broker, watch, Failure::kDisconnected);
  }
}

void EarlyFencing::TryToRefuteSilence(BrokerId broker, Watch& watch) {
  if (!options_.probes_silent_brokers || watch.failure != Failure::kNone || watch.is_probing ||
      prober_.is_busy()) {
    return;
  }
  ProbeAll(broker, watch, watch.reachable, [this](Watch& probed, const ProbeOutcome& outcome) {
    if (!outcome.open.empty()) {
      probed.last_open = evidence_.now();
    }
  });
}

int EarlyFencing::CountActive() const {
  int active = 0;
  if (options_.is_opt_in) {
    for (const auto& [id, watch] : watches_) {
      active += int{IsCurrent(id, watch)};
    }
  } else {
    for (const auto& [id, broker] : evidence_.brokers().brokers) {
      active += int{broker->is_active()};
    }
  }
  return active;
}

void EarlyFencing::Scan() {
  const TimePoint now = evidence_.now();
  const Duration limit = options_.silence_timeout;
  std::erase_if(watches_, [this](const auto& entry) {
    return entry.second.connections.empty() && !IsCurrent(entry.first, entry.second);
  });
  const int active = CountActive();
  int responsive = 0;
  int fetching = 0;
  std::map<BrokerId, Failure> failed;
  for (auto& [id, watch] : watches_) {
    if (!IsCurrent(id, watch) || watch.connections.empty()) {
      continue;
    }
    const std::optional<Duration> silence = ProbeSilence(watch);
    const bool is_stalled = options_.expects_fetches && evidence_.brokers().IsStalled(id);
    responsive += int{silence.has_value() && *silence <= limit / 2};
    fetching += int{!is_stalled && now - watch.last_fetch < 2 * kQuietTime};
    const Duration unrefuted = std::min(silence.value_or(Duration::zero()), now - watch.last_open);
    if (unrefuted > limit / 2) {
      TryToRefuteSilence(id, watch);
    }
    if (unrefuted > limit) {
      failed[id] = Failure::kSilent;
    } else if (is_stalled && now - watch.last_fetch > options_.session_timeout) {
      failed[id] = Failure::kNotFetching;
    }
  }
  // A late scan means that this controller was paused, and has sent no keepalives meanwhile.
  if (2 * responsive <= active || now - next_scan_ > 3 * kScanInterval) {
    undisturbed_since_ = now;
  }
  next_scan_ = watches_.empty() ? kNever : now + kScanInterval;
  for (const auto& [id, failure] : failed) {
    Watch& watch = watches_.at(id);
    if (watch.failure == Failure::kNone &&
        (failure == Failure::kSilent ? now - undisturbed_since_ > limit : 2 * fetching > active)) {
      FenceIfSafe(id, watch, failure);
    }
  }
}

bool EarlyFencing::IsStillFailed(const Watch& watch) {
  switch (watch.failure) {
    case Failure::kDisconnected:
      return !IsConnected(watch);
    case Failure::kSilent:
      return std::min(ProbeSilence(watch).value_or(Duration::zero()),
                      evidence_.now() - std::max(undisturbed_since_, watch.last_open)) >
             options_.silence_timeout;
    case Failure::kNotFetching:
      return evidence_.now() - watch.last_fetch > options_.session_timeout;
    case Failure::kNone:
      break;
  }
  return false;
}

std::string_view EarlyFencing::FindRisk(const MetadataImage& image, BrokerId broker,
                                        Failure failure) const {
  if (failure == Failure::kDisconnected && evidence_.now() < next_fencing_) {
    return "a broker was fenced early within the last session timeout";
  }
  // The image may not show yet that other brokers are being fenced too.
  const auto has_failed = [this](BrokerId id) {
    const auto watch = watches_.find(id);
    return watch != watches_.end() && watch->second.failure != Failure::kNone;
  };
  std::string_view risk;
  image.topics().VisitHostedBy(
      broker, PartitionKey(), [&](const Topic& topic, int32_t, const Partition& partition) {
        if (partition.leader == kNoLeader || !Contains(partition.isr, broker) ||
            !std::ranges::all_of(partition.isr, has_failed)) {
          return true;
        }
        if (failure == Failure::kNotFetching) {
          risk = "it cannot fetch the metadata, but is the last in-sync replica of a partition";
        } else if (WouldElectUncleanly(image, topic, partition)) {
          risk =
              "it is the last in-sync replica of a partition that allows unclean leader elections";
        }
        return risk.empty();
      });
  return risk;
}

void EarlyFencing::FenceIfSafe(BrokerId broker, Watch& watch, Failure failure) {
  watch.failure = failure;
  const auto decide = [this, broker, id = watch.id](
                          const absl::StatusOr<std::shared_ptr<const MetadataImage>>& image) {
    const Watch* failed = Find(broker);
    if (failed == nullptr || failed->id != id || !IsStillFailed(*failed)) {
      return;
    }
    const std::string risk = image.ok() ? std::string(FindRisk(**image, broker, failed->failure))
                                        : MessageOf(image.status());
    if (!risk.empty()) {
      return evidence_.OnNotFenced(broker, risk);
    }
    if (failed->failure == Failure::kDisconnected) {
      next_fencing_ = evidence_.now() + options_.session_timeout;
    }
    Fence(broker, *failed);
  };
  evidence_.ConfirmQuorum(decide);
}

// If the broker is healthy after all, its next heartbeat unfences it.
void EarlyFencing::Fence(BrokerId broker, const Watch& watch) {
  evidence_.EndSession(broker, watch.epoch,
                       watch.failure == Failure::kDisconnected
                           ? "its connections closed and its port accepts no connection"
                       : watch.failure == Failure::kSilent
                           ? "its machine has stopped answering"
                           : "it has stopped fetching the metadata");
}

}  // namespace kvorum::controller
