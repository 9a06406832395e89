#pragma once

#include <prometheus/counter.h>
#include <prometheus/gauge.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>

#include <array>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/base/mutex.h"
#include "server/base/time.h"
#include "server/observability/metric_snapshot.h"
#include "server/raft/effects.h"
#include "server/raft/raft_trace.h"
#include "server/runtime/request_observer.h"

namespace kvorum {

// Counters and histograms that are updated as events happen. micro_bench in tests/bench measures
// their cost for each write. Owned by the composition root; thread-safe unless noted otherwise.
class Metrics : public RequestObserver {
 public:
  Metrics();

  void OnAnswered(const Answered& answered) override EXCLUDES_LOCK(mutex_);
  void OnDequeued(Duration waited) override;
  void OnBackupDownloaded(int64_t made_ms) override;

  // Counts a request, or an item of one, for which the caller lacks permission.
  void CountRefusal(std::string_view method);

  // Called on the thread that syncs the log.
  void ObserveSync(Duration took);

  // --- node's loop only ---
  void CountRaftEvent(raft::RaftTraceKind kind, std::string_view name);
  void NoteLeadership(TimePoint now, const raft::LeadershipChange& change);
  void ObserveCommit(Duration took);
  void ObservePropagation(Duration took);

  void AddTo(MetricSnapshot& page) const { page.Add(registry_); }

 private:
  static constexpr size_t kRaftTraceKinds = 32;  // an upper bound
  static constexpr size_t kClasses = 3;          // request classes, excluding kPatient

  // The counters of one method and status code. `seconds` is shared by all codes of the method.
  struct RequestCounters {
    prometheus::Counter* replies = nullptr;
    prometheus::Counter* seconds = nullptr;
  };
  RequestCounters CountersOf(const Answered& answered) EXCLUDES_LOCK(mutex_);

  prometheus::Registry registry_;
  prometheus::Family<prometheus::Counter>& requests_;
  prometheus::Family<prometheus::Counter>& request_seconds_;
  std::array<prometheus::Histogram*, kClasses> request_durations_{};  // by RequestClass
  prometheus::Histogram& loop_queue_;
  prometheus::Family<prometheus::Counter>& refusals_;
  prometheus::Histogram& syncs_;
  prometheus::Family<prometheus::Counter>& raft_events_;
  std::array<prometheus::Counter*, kRaftTraceKinds> raft_event_counters_{};  // by kind
  prometheus::Counter& leader_changes_;
  prometheus::Histogram& elections_;
  prometheus::Histogram& commits_;
  prometheus::Histogram& propagation_;
  prometheus::Gauge& backup_time_;

  std::optional<Epoch> led_epoch_;             // the newest epoch that had a leader
  std::optional<TimePoint> leaderless_since_;  // set when a leader is lost

  Mutex mutex_;
  // Method names are never freed, so their addresses can serve as keys.
  std::map<std::pair<const char*, absl::StatusCode>, RequestCounters> request_counters_
      GUARDED_BY(mutex_);
};

}  // namespace kvorum
