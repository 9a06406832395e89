#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "kvorum/v1/broker.pb.h"
#include "server/faults/isr_check.h"
#include "server/faults/scorecard.h"
#include "server/faults/stream_check.h"

namespace kvorum::faults {

// Checks one broker process by its calls and their responses. StreamCheck checks its stream. It
// reads no clock. Shared by FaultState and the interceptors, and guarded by FaultState::mutex.
class BrokerCheck {
 public:
  // `is_announced` is true if the launcher reported the start of the process and will report its
  // exit.
  BrokerCheck(Duration session_timeout, bool is_announced);
  BrokerCheck(const BrokerCheck&) = delete;
  BrokerCheck& operator=(const BrokerCheck&) = delete;

  // Takes over the results of the previous process, whose data this one starts with.
  void Succeed(const BrokerCheck& previous);

  // Returns true if a registration on `connection` comes from the next process with this id.
  bool IsOfSuccessor(const v1::RegisterBrokerRequest& request, const std::string& connection) const;
  // Returns true if `epoch` belongs to the current registration. Other calls are not checked.
  bool IsCurrent(int64_t epoch) const { return incarnation_.empty() || epoch == epoch_; }

  // --- Calls from the broker. Each begins with OnCall. ---
  void OnCall(const std::string& connection);
  void OnRegister(const v1::RegisterBrokerRequest& request);
  void OnRegistered(int64_t epoch, bool is_answer_lost);
  void OnRegistrationRefused(v1::ErrorReason reason, const std::string& message);
  void OnHeartbeat(const v1::HeartbeatRequest& request);
  void OnHeartbeatAnswered(const v1::HeartbeatResponse& response);
  void OnAcknowledge(const v1::AcknowledgeMetadataRequest& request);
  void OnRejectionAnswered(int32_t leader_epoch);
  void OnHold(bool has_deadline);
  void OnHoldEnded();
  IsrCheck& isr() { return isr_; }
  StreamCheck& stream() { return stream_; }

  // --- Events that affect the broker. ---
  void OnStepBegun(const Step& step);
  // Called when the broker's time to react to the step has passed.
  void OnStepOver();
  void OnLeaderChanged(int32_t leader_id, int32_t leader_epoch);
  // Allows a new registration, because the broker may notice the loss of its current one before
  // OnRegistrationGone is called.
  void PermitRegistration() { may_register_ = is_unregistered_ = true; }
  void OnRegistrationGone(int64_t epoch);
  void OnReconnected();
  // Delays the next step by a session timeout.
  void HoldSteps() { hold_left_ = card_.patience(); }
  void ReleaseSteps() { hold_left_ = Duration::zero(); }
  // From this call on, the stream carries unknown records, and only the reaction to them is
  // checked.
  void SendUnknownRecords();
  void AskForLogEnds();
  void OnProcessEnded(const std::string& how);
  // Advances the time. If `is_hindered`, a fault is blocking calls, so the time does not count
  // against the broker.
  void Advance(Duration elapsed, bool is_hindered);

  std::optional<int64_t> epoch() const { return epoch_; }
  bool is_serving() const { return is_serving_; }
  bool is_running() const { return epoch_.has_value() && !card_.is_closed(); }
  bool has_ended() const { return has_ended_; }
  bool was_asked_to_stay() const { return was_asked_to_stay_; }
  bool holds_steps() const { return hold_left_ > Duration::zero(); }
  bool gets_unknown_records() const { return known_end_.has_value(); }
  bool owes_log_ends() const { return card_.awaits(Point::kLogEnds); }
  // Returns true if the next step must wait for this broker.
  bool needs_calm() const;

  // Returns the verdicts for the enabled `kinds`. `is_calm` ignores any step in progress.
  dev::v1::CheckBrokerResponse Report(const std::set<Kind>& kinds) const;

 private:
  // How the previous process ended.
  struct Predecessor {
    int64_t epoch;
    bool was_killed;  // otherwise, the controller allowed it to exit
  };

  void CheckFirstRegistration(const v1::RegisterBrokerRequest& request);
  void CheckLogEnds(const v1::HeartbeatRequest& request);
  void OnApplied(int64_t offset);
  void FailOverdue();

  const bool is_announced_;
  Scorecard card_;
  StreamCheck stream_{card_};
  IsrCheck isr_{card_};
  std::optional<Predecessor> predecessor_;
  std::deque<std::string> connections_;  // used by its most recent calls
  std::string incarnation_;
  std::optional<int64_t> epoch_;
  bool may_register_ = true;  // as another incarnation
  bool is_unregistered_ = false;
  bool is_serving_ = false;
  std::optional<int32_t> leader_epoch_;  // from the last heartbeat response
  bool has_heartbeat_ = false;           // of this registration, answered
  int32_t awaited_leader_epoch_ = 0;
  int open_hold_count_ = 0;
  bool has_told_log_end_ = false;           // of a log that is not empty
  std::optional<int64_t> known_end_;        // the commits beyond it have unknown records
  std::optional<int32_t> rejection_epoch_;  // of the last leader that received a rejection

  Duration since_call_{};
  Duration since_heartbeat_{};
  Duration beating_for_{};  // since kHeartbeats passed
  Duration calm_left_{};
  Duration hold_left_{};
  int goodbye_count_ = 0;  // want_shutdown heartbeats; restarts when asked to stay
  bool was_asked_to_stay_ = false;
  bool may_exit_ = false;  // it has received should_shutdown
  bool has_ended_ = false;

  std::optional<Kind> step_;  // in progress, and begun while the broker was running
  std::map<Kind, int64_t> step_counts_;
};

}  // namespace kvorum::faults
