#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/broker.pb.h"
#include "server/base/time.h"
#include "server/controller/broker_sessions.h"
#include "server/controller/broker_state.h"
#include "server/controller/commands.h"
#include "server/controller/held_sessions.h"
#include "server/controller/log_ends.h"
#include "server/controller/plan.h"

namespace kvorum::controller {

// After a failover, a broker that is alive has this long to find the new controller.
inline constexpr Duration kMaxFirstSession = std::chrono::seconds(30);

// Watches the brokers: keeps their sessions, carries out what their heartbeats ask for, and fences
// those that are silent. All fencing and unfencing is decided here. Owned by ActiveController; loop
// thread only. Deterministic.
class BrokerSupervisor {
 public:
  // `on_report`: what a broker has applied, or cannot apply, may have changed.
  BrokerSupervisor(Duration session_timeout, Plan& plan, std::function<void(BrokerId)> on_report)
      : check_interval_(session_timeout / kChecksPerSession),
        plan_(plan),
        on_report_(std::move(on_report)),
        sessions_(session_timeout) {}

  // Heartbeats went to somebody else so far: everybody who serves gets a full session of grace.
  void Start(TimePoint now);
  void Stop();
  // This node refuses heartbeats, so that silence proves nothing: nobody is fenced for it any more.
  void StopFencing();

  void Advance(TimePoint now) { sessions_.Advance(now); }
  const BrokerSessions& sessions() const { return sessions_; }

  // --- what brokers say. REQUIRES: the plan is started ---
  absl::StatusOr<BrokerReportReply> HandleReport(Now now, const BrokerReport& report);
  // It was refused, and is a sign of life all the same.
  void NoteRefusedReport(const BrokerReport& report);
  // INVALID_REQUEST, BROKER_ID_NOT_REGISTERED or STALE_BROKER_EPOCH unless a broker that is
  // registered can say that.
  absl::Status CheckSender(int32_t broker_id, int64_t broker_epoch, int64_t applied_offset) const;
  // A call that stays open while the broker's process runs. REQUIRES: CheckSender is OK.
  void Hold(const v1::HoldSessionRequest& request, HoldId hold, const CallerPtr& caller,
            HeldSessions::Done done);
  // Ends the calls of those who may no longer be the broker that they hold the session of.
  void EndHoldsIf(const std::function<bool(BrokerId, const CallerPtr&)>& is_over) {
    held_sessions_.EndIf(is_over);
  }
  void OnHoldEnded(HoldId hold, HoldEnd how);

  // Counts other evidence that `broker` is alive, until its first heartbeat to this controller and
  // for kMaxFirstSession at most. A Kafka broker can spend longer than a session on a hung leader.
  void ExtendFirstSession(BrokerId broker) {
    sessions_.ExtendFirst(broker, started_ + kMaxFirstSession);
  }
  // A writer waits until the brokers have applied the log up to `end`.
  void NoteAwaitedWrite(Offset end) { awaited_end_ = std::max(awaited_end_, end); }

  // --- what becomes of them ---
  // `broker` was registered again, or unregistered, by the plan.
  void OnRegistrationChanged(Now now, BrokerId broker);
  void OnCommitted() { sessions_.ForgetUnfencings(plan_.committed_end()); }
  // Fences the broker that is silent for longest, if any is for too long.
  void CheckSessions(Now now);
  TimePoint NextDeadline() const { return next_check_; }
  int64_t expired_sessions() const { return expired_sessions_; }  // since the process began

 private:
  // Kafka: 8.
  static constexpr int kChecksPerSession = 8;

  void ForgetSessions();
  absl::StatusOr<v1::HeartbeatResponse> Heartbeat(Now now, const v1::HeartbeatRequest& request);
  absl::StatusOr<v1::AcknowledgeMetadataResponse> Acknowledge(
      const v1::AcknowledgeMetadataRequest& request);
  const Broker& Planned(BrokerId broker) const { return *plan_.latest()->brokers().Find(broker); }
  absl::StatusOr<std::vector<Uuid>> CheckOfflineLogDirs(const v1::HeartbeatRequest& request) const;
  // What `request` asks of a broker in `state`, and what is true as it comes.
  HeartbeatFacts GatherFacts(const v1::HeartbeatRequest& request, BrokerState state);
  // True if every active broker but `leaving` has applied what moved its leaderships.
  bool AreMovesApplied(BrokerId leaving);
  // Fenced, and the config broker.unfence.enable keeps it so.
  bool IsHeldBack(BrokerId broker) const;
  // Notes how far the logs of such a broker go, and whom that makes the best to lead.
  void NoteLogEnds(Now now, const v1::HeartbeatRequest& request);
  // Of the partitions on `broker`: has who has most of each lead it first.
  void CompareLogEnds(Now now, BrokerId broker);
  void ForgetLogEnds();
  void EnterState(Now now, BrokerId broker, BrokerState from, BrokerState to);
  void Fence(Now now, BrokerId broker);
  void Unfence(Now now, BrokerId broker);

  const Duration check_interval_;
  Plan& plan_;
  const std::function<void(BrokerId)> on_report_;
  BrokerSessions sessions_;
  HeldSessions held_sessions_;
  LogEnds log_ends_;
  TimePoint started_{};
  Offset awaited_end_;  // no writer has waited for the brokers beyond it
  TimePoint next_check_ = kNever;
  int64_t expired_sessions_ = 0;
};

}  // namespace kvorum::controller
