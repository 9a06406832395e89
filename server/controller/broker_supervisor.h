#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/broker.pb.h"
#include "server/base/time.h"
#include "server/controller/broker_sessions.h"
#include "server/controller/broker_state.h"
#include "server/controller/commands.h"
#include "server/controller/grpc_evidence.h"
#include "server/controller/held_sessions.h"
#include "server/controller/log_ends.h"
#include "server/controller/request_context.h"
#include "server/leader/plan.h"

namespace kvorum::controller {

// After a failover, a broker that is alive has this long to find the new controller. Java caches
// a replaced container's address for 30 seconds, and a last attempt to connect can take 10 more.
inline constexpr Duration kMaxFirstSession = std::chrono::seconds(45);

// Tracks broker sessions, acts on heartbeats, and fences brokers whose sessions expire. All fencing
// and unfencing is decided here. Owned by ActiveController; loop thread only. Deterministic.
class BrokerSupervisor {
 public:
  // `on_report` is called when a broker's applied or rejected offset may have changed.
  BrokerSupervisor(Duration session_timeout, Plan& plan, std::function<void(BrokerId)> on_report,
                   BrokerNetwork* network)
      : check_interval_(session_timeout / kChecksPerSession),
        plan_(plan),
        on_report_(std::move(on_report)),
        sessions_(session_timeout),
        early_fencing_(plan, sessions_, session_timeout, network,
                       std::bind_front(&BrokerSupervisor::EndSession, this)) {}

  // Gives every unfenced broker a full session, because its heartbeats went to the previous leader.
  void Start(TimePoint now);
  void Stop();
  // Stops fencing brokers for missed heartbeats, because this node now refuses heartbeats.
  void StopFencing();

  void Advance(TimePoint now) { sessions_.Advance(now); }
  const BrokerSessions& sessions() const { return sessions_; }
  using FenceObserver = std::function<void(BrokerId, std::string_view reason)>;
  void SetFenceObserver(FenceObserver tell) { on_fence_ = std::move(tell); }
  void NoteListenerPulse(TimePoint now, Duration delay);
  void NoteEarlyFencing(BrokerId broker, const std::string& text) {
    sessions_.SetEarlyFencing(broker, text);
  }

  // --- broker reports. REQUIRES: the plan is started ---
  absl::StatusOr<BrokerReportReply> HandleReport(Now now, const BrokerReport& report);
  // Counts a refused report as contact with its broker.
  void NoteRefusedReport(const BrokerReport& report);
  // Returns INVALID_REQUEST, BROKER_ID_NOT_REGISTERED or STALE_BROKER_EPOCH unless the arguments
  // are valid for a registered broker.
  absl::Status CheckSender(int32_t broker_id, int64_t broker_epoch, int64_t applied_offset) const;
  // Keeps a call open for as long as the broker's process runs. REQUIRES: CheckSender is OK.
  void Hold(const v1::HoldSessionRequest& request, HoldId hold, const RequestContext& context,
            HeldSessions::Done done);
  // Ends the held calls for which `is_over` is true, such as those of callers that may no longer
  // act as their broker.
  void EndHoldsIf(const std::function<bool(BrokerId, const CallerPtr&)>& is_over) {
    held_sessions_.EndIf(is_over);
  }
  void OnHoldEnded(HoldId hold, HoldEnd how);

  // Counts other evidence that `broker` is alive, until its first heartbeat to this controller and
  // for kMaxFirstSession at most. A Kafka broker can spend longer than a session on a hung leader.
  void ExtendFirstSession(BrokerId broker) {
    sessions_.ExtendFirst(broker, started_ + kMaxFirstSession);
  }
  // The Kafka listener has found the process of `broker` running.
  void NoteRunning(BrokerId broker) { sessions_.NoteRunning(broker); }
  // Records why a process with the id `broker` could not register or fetch.
  void NoteRefusal(Now now, BrokerId broker, const absl::Status& why);
  // Does the same if `request` is a registration that has failed with `status`.
  template <typename Request>
  void NoteDecision(Now now, const Request& request, const absl::Status& status) {
    if constexpr (std::is_same_v<Request, v1::RegisterBrokerRequest>) {
      if (!status.ok() && !request.options().validate_only() && !request.has_ephemeral_lease()) {
        NoteRefusal(now, BrokerId(request.broker_id()), status);
      }
    }
  }
  // A writer waits until the brokers have applied the log up to `end`.
  void NoteAwaitedWrite(Offset end) { awaited_end_ = std::max(awaited_end_, end); }

  // --- broker state changes ---
  // Called after the plan has re-registered or unregistered `broker`.
  void OnRegistrationChanged(Now now, BrokerId broker);
  void OnCommitted() { sessions_.ForgetUnfencings(plan_.committed_end()); }
  // Lets a session expire now, so that the next turn fences the broker. Does nothing on a standby.
  void EndSession(TimePoint now, BrokerId broker, BrokerEpoch epoch);
  // Continues the current fence, or starts to fence the broker whose session expired first.
  void CheckSessions(Now now);
  TimePoint NextDeadline() const { return std::min(next_check_, early_fencing_.NextDeadline()); }
  int64_t expired_sessions() const { return expired_sessions_; }  // since process start

 private:
  // Kafka uses the same number.
  static constexpr int kChecksPerSession = 8;

  // The fence of a broker whose session has expired, which can take several turns of the loop.
  struct PendingFence {
    BrokerId broker;
    PartitionKey next;            // where the next turn continues
    Offset log_end;               // after the previous turn
    bool is_interleaved = false;  // other records were appended between its turns
  };

  void ForgetSessions();
  absl::StatusOr<v1::HeartbeatResponse> Heartbeat(Now now, const v1::HeartbeatRequest& request);
  absl::StatusOr<v1::AcknowledgeMetadataResponse> Acknowledge(
      Now now, const v1::AcknowledgeMetadataRequest& request);
  const Broker& Planned(BrokerId broker) const { return *plan_.latest()->brokers().Find(broker); }
  // Collects the inputs of the state transition for a broker in `state` that sent `request`.
  HeartbeatFacts GatherFacts(const v1::HeartbeatRequest& request, BrokerState state);
  // Returns true if every other active broker has applied the leadership moves of `leaving`, or
  // has stopped making progress.
  bool AreMovesApplied(BrokerId leaving);
  // Returns true if `broker` is fenced and the config broker.unfence.enable keeps it fenced.
  bool IsHeldBack(BrokerId broker) const;
  // Records the log ends of a held-back broker and updates the choice of first leaders.
  void NoteLogEnds(Now now, const v1::HeartbeatRequest& request);
  // For each partition on `broker`, chooses the replica with the most complete log to lead first.
  void CompareLogEnds(Now now, BrokerId broker);
  void ForgetLogEnds();
  void EnterState(Now now, BrokerId broker, BrokerState from, BrokerState to);
  void Fence(Now now, BrokerId broker);
  // Appends the next batch of `pending_fence_`.
  void ContinueFence(Now now);
  void Unfence(Now now, BrokerId broker);

  const Duration check_interval_;
  Plan& plan_;
  const std::function<void(BrokerId)> on_report_;
  FenceObserver on_fence_ = [](BrokerId, std::string_view) {};
  BrokerSessions sessions_;
  GrpcEvidence early_fencing_;
  HeldSessions held_sessions_;
  LogEnds log_ends_;
  std::optional<PendingFence> pending_fence_;
  TimePoint started_{};
  Offset awaited_end_;  // the highest end offset that a writer has waited for
  TimePoint next_check_ = kNever;
  int64_t expired_sessions_ = 0;
};

}  // namespace kvorum::controller
