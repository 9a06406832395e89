#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/quorum.pb.h"
#include "server/base/heartbeat.h"
#include "server/observability/http_endpoint.h"
#include "server/observability/metric_snapshot.h"
#include "server/rpc/transport/health.h"
#include "server/runtime/event_loop.h"
#include "server/runtime/node_runner.h"

namespace kvorum {

// Returns the loops that have been silent for `timeout`, and the workers that have been silent for
// six times as long. Each list is sorted and has no duplicates.
v1::ProcessHealth FindStuckThreads(const std::vector<Heartbeat::Reading>& heartbeats,
                                   Duration timeout);

// Returns true if only a restart can help the process. It never does after the data directory was
// deleted, because the restart could destroy the last copy.
bool NeedsRestart(const std::vector<Heartbeat::Reading>& heartbeats, Duration timeout,
                  bool is_directory_deleted);

// Finds the faults of this process that the node cannot see: stuck threads, lost audit lines and a
// deleted data directory. Its own loop logs them and passes them to gRPC's health service and to
// the node. The other functions wait for no loop. Owned by the composition root; thread-safe.
class ProcessMonitor final : private LoopDriver {
 public:
  // `runner` and `health` must outlive this object.
  ProcessMonitor(NodeRunner& runner, rpc::Health& health, Duration stuck_timeout)
      : runner_(runner), health_(health), stuck_timeout_(stuck_timeout) {}
  ~ProcessMonitor() override { Stop(); }

  // `on_deleted` runs once on the monitor's thread if the directory is deleted, and may block.
  // REQUIRES: the runner is started.
  void Start(std::function<void()> on_deleted) {
    on_deleted_ = std::move(on_deleted);
    loop_.Start(*this);
  }
  void Stop() { loop_.Stop(); }

  void OnDirectoryDeleted(const absl::Status& status);

  v1::ProcessHealth Describe() const;
  HttpEndpoint::Answer AnswerLiveness() const;
  HttpEndpoint::Answer AnswerReadiness() const;
  void AddTo(MetricSnapshot& page) const;

 private:
  TimePoint NextDeadline() const override { return next_check_; }
  void OnTimer(Now now) override;
  void OnTurnEnd(Now /*now*/) override {}

  void CheckLog(TimePoint now);

  NodeRunner& runner_;
  rpc::Health& health_;
  const Duration stuck_timeout_;
  std::atomic<bool> is_directory_deleted_ = false;
  std::atomic<int64_t> reported_audit_lines_ = 0;

  // Only the loop uses these.
  std::function<void()> on_deleted_;
  TimePoint next_check_{};
  v1::ProcessHealth last_report_;
  int64_t dropped_audit_lines_ = 0;
  TimePoint audit_report_end_{};
  int64_t logged_drops_ = 0;
  TimePoint next_drop_log_{};

  EventLoop loop_{"kv-monitor", {}, ThreadKind::kWorker};  // last, because it uses the others
};

}  // namespace kvorum
