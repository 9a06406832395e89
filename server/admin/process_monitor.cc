#include "server/admin/process_monitor.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <utility>

#include "server/base/log.h"
#include "server/base/log_output.h"

namespace kvorum {
namespace {

// Multiples of stuck-loop-timeout-ms.
constexpr int kWorkerTimeouts = 6;
constexpr int kLivenessTimeouts = 30;

constexpr Duration kProcessCheckInterval = std::chrono::milliseconds(500);
constexpr Duration kAuditReportTime = std::chrono::hours(1);
constexpr Duration kDropLogInterval = std::chrono::seconds(10);

HttpEndpoint::Answer Unavailable(const std::string& reason) {
  return {.status = 503, .body = reason + "\n"};
}

std::string StuckThreadsText(const v1::ProcessHealth& process) {
  std::vector<std::string> names(process.stuck_loops().begin(), process.stuck_loops().end());
  names.insert(names.end(), process.stuck_workers().begin(), process.stuck_workers().end());
  return names.empty() ? "" : fmt::format("these threads are stuck: {}", fmt::join(names, ", "));
}

}  // namespace

v1::ProcessHealth FindStuckThreads(const std::vector<Heartbeat::Reading>& heartbeats,
                                   Duration timeout) {
  std::set<std::string> loops;
  std::set<std::string> workers;
  for (const Heartbeat::Reading& heartbeat : heartbeats) {
    const bool is_loop = heartbeat.kind == ThreadKind::kLoop;
    if (heartbeat.silence >= (is_loop ? timeout : kWorkerTimeouts * timeout)) {
      (is_loop ? loops : workers).insert(heartbeat.name);
    }
  }
  v1::ProcessHealth process;
  process.mutable_stuck_loops()->Add(loops.begin(), loops.end());
  process.mutable_stuck_workers()->Add(workers.begin(), workers.end());
  return process;
}

bool NeedsRestart(const std::vector<Heartbeat::Reading>& heartbeats, Duration timeout,
                  bool is_directory_deleted) {
  return !is_directory_deleted &&
         !FindStuckThreads(heartbeats, kLivenessTimeouts * timeout).stuck_loops().empty();
}

void ProcessMonitor::OnDirectoryDeleted(const absl::Status& status) {
  is_directory_deleted_ = true;
  LogError("storage",
           "{}, so this controller leaves the quorum. Its memory may hold the last copy of the "
           "data, so run `kvorumctl backup save --stale` against it before you restart it",
           std::string(status.message()));
}

v1::ProcessHealth ProcessMonitor::Describe() const {
  v1::ProcessHealth process = FindStuckThreads(ListHeartbeats(), stuck_timeout_);
  process.set_directory_deleted(is_directory_deleted_);
  process.set_dropped_audit_lines(reported_audit_lines_);
  return process;
}

HttpEndpoint::Answer ProcessMonitor::AnswerLiveness() const {
  return NeedsRestart(ListHeartbeats(), stuck_timeout_, is_directory_deleted_)
             ? Unavailable(StuckThreadsText(Describe()))
             : HttpEndpoint::Answer{.body = "ok\n"};
}

HttpEndpoint::Answer ProcessMonitor::AnswerReadiness() const {
  const v1::ProcessHealth process = Describe();
  if (process.directory_deleted()) {
    return Unavailable("the data directory was deleted");
  }
  if (!process.stuck_loops().empty()) {
    return Unavailable(StuckThreadsText(process));
  }
  return health_.is_ready() ? HttpEndpoint::Answer{.body = "ok\n"}
                            : Unavailable("no leader is known");
}

void ProcessMonitor::AddTo(MetricSnapshot& page) const {
  const v1::ProcessHealth process = Describe();
  page.Add("kvorum_stuck_threads", process.stuck_loops_size(), {{"kind", "loop"}});
  page.Add("kvorum_stuck_threads", process.stuck_workers_size(), {{"kind", "worker"}});
  page.Add("kvorum_data_directory_deleted", process.directory_deleted() ? 1 : 0);
  const DroppedLogLines dropped = CountDroppedLogLines();
  for (const auto& [kind, count] : {std::pair{"audit", dropped.audit}, {"other", dropped.other}}) {
    page.Add("kvorum_log_dropped_lines_total", static_cast<double>(count), {{"kind", kind}});
  }
}

void ProcessMonitor::CheckLog(TimePoint now) {
  const DroppedLogLines dropped = CountDroppedLogLines();
  if (std::exchange(dropped_audit_lines_, dropped.audit) != dropped.audit) {
    audit_report_end_ = now + kAuditReportTime;
  }
  reported_audit_lines_ = now < audit_report_end_ ? dropped.audit : 0;
  // The queue keeps the newest lines, so a reader that returns finds this one.
  if (const int64_t total = dropped.audit + dropped.other;
      total > logged_drops_ && now >= next_drop_log_) {
    LogWarning("node",
               "{} log lines were dropped since the start, including {} audit lines; check the "
               "reader of standard error",
               total, dropped.audit);
    logged_drops_ = total;
    next_drop_log_ = now + kDropLogInterval;
  }
}

void ProcessMonitor::OnTimer(Now now) {
  next_check_ = now.now + kProcessCheckInterval;
  CheckLog(now.now);
  const v1::ProcessHealth process = Describe();
  health_.SetProgress(process.stuck_loops().empty(),
                      !NeedsRestart(ListHeartbeats(), stuck_timeout_, is_directory_deleted_));
  if (process.SerializeAsString() == last_report_.SerializeAsString()) {
    return;
  }
  if (const std::string stuck = StuckThreadsText(process);
      stuck != StuckThreadsText(last_report_)) {
    stuck.empty() ? LogInfo("node", "no thread is stuck any more") : LogError("node", "{}", stuck);
  }
  last_report_ = process;
  runner_.Tell([process](Node& node, Now /*now*/) {
    node.peers().NoteProcess(node.peers().self().node_id, process);
  });
  if (process.directory_deleted() && on_deleted_ != nullptr) {
    std::exchange(on_deleted_, nullptr)();
  }
}

}  // namespace kvorum
