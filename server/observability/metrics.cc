#include "server/observability/metrics.h"

#include <prometheus/gauge.h>

#include <chrono>
#include <utility>

#include "server/base/check.h"

namespace kvorum {
namespace {

using Bounds = prometheus::Histogram::BucketBoundaries;

// Bucket bounds in seconds. They include our alert thresholds, so that quantiles are exact there.
const Bounds& UsualBounds() {
  static const Bounds bounds{0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025,
                             0.05,    0.1,    0.25,  0.5,    1,     2.5,  10};
  return bounds;
}
// A broker acknowledges at most every 100 ms, and one that hangs is fenced after 9 s.
const Bounds& PropagationBounds() {
  static const Bounds bounds{0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1,
                             0.25,  0.5,    1,     2.5,  5,     10,   60};
  return bounds;
}
const Bounds& ElectionBounds() {
  static const Bounds bounds{0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30};
  return bounds;
}

template <typename Builder>
auto& Register(Builder builder, MetricId metric, prometheus::Registry& registry) {
  return builder.Name(std::string(metric->name)).Help(std::string(metric->help)).Register(registry);
}

prometheus::Family<prometheus::Counter>& Counters(MetricId metric, prometheus::Registry& registry) {
  return Register(prometheus::BuildCounter(), metric, registry);
}

prometheus::Histogram& Histogram(MetricId metric, prometheus::Registry& registry,
                                 const Bounds& bounds = UsualBounds()) {
  return Register(prometheus::BuildHistogram(), metric, registry).Add({}, bounds);
}

double ToSeconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

}  // namespace

Metrics::Metrics()
    : requests_(Counters("kvorum_requests_total", registry_)),
      request_seconds_(Counters("kvorum_request_seconds_total", registry_)),
      loop_queue_(Histogram("kvorum_loop_queue_duration_seconds", registry_)),
      refusals_(Counters("kvorum_authorization_refused_total", registry_)),
      syncs_(Histogram("kvorum_fsync_duration_seconds", registry_)),
      raft_events_(Counters("kvorum_raft_events_total", registry_)),
      leader_changes_(Counters("kvorum_leader_changes_total", registry_).Add({})),
      elections_(Histogram("kvorum_election_duration_seconds", registry_, ElectionBounds())),
      commits_(Histogram("kvorum_commit_duration_seconds", registry_)),
      propagation_(
          Histogram("kvorum_metadata_propagation_seconds", registry_, PropagationBounds())),
      backup_time_(Register(prometheus::BuildGauge(), "kvorum_backup_timestamp_seconds", registry_)
                       .Add({})) {
  auto& durations =
      Register(prometheus::BuildHistogram(), "kvorum_request_duration_seconds", registry_);
  for (const auto& [request_class, name] : {std::pair{RequestClass::kWrite, "write"},
                                            {RequestClass::kRead, "read"},
                                            {RequestClass::kSession, "session"}}) {
    request_durations_.at(static_cast<size_t>(request_class)) =
        &durations.Add({{"class", name}}, UsualBounds());
  }
}

Metrics::RequestCounters Metrics::CountersOf(const Answered& answered) {
  MutexLock lock(mutex_);
  RequestCounters& known = request_counters_[{answered.method.data(), answered.code}];
  if (known.replies == nullptr) {
    const std::string method(answered.method);
    known.replies =
        &requests_.Add({{"method", method}, {"code", absl::StatusCodeToString(answered.code)}});
    known.seconds = &request_seconds_.Add({{"method", method}});
  }
  return known;
}

void Metrics::OnAnswered(const Answered& answered) {
  const RequestCounters counters = CountersOf(answered);
  counters.replies->Increment();
  const double seconds = ToSeconds(answered.took);
  counters.seconds->Increment(seconds);
  if (answered.request_class != RequestClass::kPatient) {
    request_durations_.at(static_cast<size_t>(answered.request_class))->Observe(seconds);
  }
}

void Metrics::OnBackupDownloaded(int64_t made_ms) {
  backup_time_.Set(static_cast<double>(made_ms) / 1000);
}

void Metrics::OnDequeued(Duration waited) { loop_queue_.Observe(ToSeconds(waited)); }

void Metrics::CountRefusal(std::string_view method) {
  refusals_.Add({{"method", std::string(method)}}).Increment();
}

void Metrics::ObserveSync(Duration took) { syncs_.Observe(ToSeconds(took)); }

void Metrics::CountRaftEvent(raft::RaftTraceKind kind, std::string_view name) {
  const auto index = static_cast<size_t>(kind);
  KVORUM_CHECK(index < kRaftTraceKinds, "trace kind {}", index);
  if (raft_event_counters_[index] == nullptr) {
    raft_event_counters_[index] = &raft_events_.Add({{"kind", std::string(name)}});
  }
  raft_event_counters_[index]->Increment();
}

void Metrics::NoteLeadership(TimePoint now, const raft::LeadershipChange& change) {
  if (!change.leader_id.has_value()) {
    if (led_epoch_.has_value() && !leaderless_since_.has_value()) {
      leaderless_since_ = now;
    }
    return;
  }
  if (led_epoch_.has_value() && *led_epoch_ < change.epoch) {
    leader_changes_.Increment();
  }
  led_epoch_ = change.epoch;
  if (leaderless_since_.has_value()) {
    elections_.Observe(ToSeconds(now - *leaderless_since_));
    leaderless_since_.reset();
  }
}

void Metrics::ObserveCommit(Duration took) { commits_.Observe(ToSeconds(took)); }

void Metrics::ObservePropagation(Duration took) { propagation_.Observe(ToSeconds(took)); }

}  // namespace kvorum
