#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "kvorum/v1/broker.pb.h"
#include "server/faults/scorecard.h"
#include "server/faults/stream_check.h"

namespace kvorum::trouble {

// Judges one process of a broker by its calls and their answers; its stream is StreamCheck's. Reads
// no clock. Shared by the Stage and the taps of its calls; under the lock of the Stage.
class BrokerCheck {
 public:
  // `is_announced`: whoever started the process has said so, and will say when it has ended.
  BrokerCheck(Duration session_timeout, bool is_announced);
  BrokerCheck(const BrokerCheck&) = delete;
  BrokerCheck& operator=(const BrokerCheck&) = delete;

  // Whether a registration that comes over `connection` is that of the next process with this id.
  bool IsOfSuccessor(const v1::RegisterBrokerRequest& request, const std::string& connection) const;
  // Whether a call with `epoch` is of the present registration. Others are not judged.
  bool IsCurrent(int64_t epoch) const { return incarnation_.empty() || epoch == epoch_; }

  // --- the broker's calls: each begins with OnCall ---
  void OnCall(const std::string& connection);
  void OnRegister(const v1::RegisterBrokerRequest& request);
  void OnRegistered(int64_t epoch, bool is_answer_lost);
  void OnRegistrationRefused(v1::ErrorReason reason, const std::string& message);
  void OnHeartbeat(const v1::HeartbeatRequest& request);
  void OnHeartbeatAnswered(const v1::HeartbeatResponse& response);
  void OnAcknowledge(const v1::AcknowledgeMetadataRequest& request);
  void OnHold(bool has_deadline);
  void OnHoldEnded();
  StreamCheck& stream() { return stream_; }

  // --- what happens to it ---
  void OnStepBegun(const Step& step);
  // After the time that it got to react.
  void OnStepOver();
  void OnLeaderChanged(int32_t leader_id, int32_t leader_epoch);
  // It is about to lose its registration, and may learn that before OnRegistrationGone.
  void PermitRegistration() { may_register_ = is_unregistered_ = true; }
  void OnRegistrationGone(int64_t epoch);
  void OnStopping() { calm_left_ = card_.patience(); }
  void OnProcessEnded(const std::string& how);
  // `is_hindered`: trouble keeps calls from succeeding, so the time is not held against it.
  void Advance(Duration elapsed, bool is_hindered);

  std::optional<int64_t> epoch() const { return epoch_; }
  bool is_serving() const { return is_serving_; }
  bool is_running() const { return epoch_.has_value() && !card_.is_closed(); }
  bool has_ended() const { return has_ended_; }
  bool was_asked_to_stay() const { return was_asked_to_stay_; }
  // Whether the next step is to wait for it.
  bool needs_calm() const;

  // `kinds`: those that are switched on. `is_calm` is set as if no step were under way.
  dev::v1::CheckBrokerResponse Report(const std::set<Kind>& kinds) const;

 private:
  void FailOverdue();

  const bool is_announced_;
  Scorecard card_;
  StreamCheck stream_{card_};
  std::deque<std::string> connections_;  // the last ones of its calls
  std::string incarnation_;
  std::optional<int64_t> epoch_;
  bool may_register_ = true;  // as another incarnation
  bool is_unregistered_ = false;
  bool is_serving_ = false;
  std::optional<int32_t> leader_epoch_;  // of the last answer to a heartbeat
  bool has_heartbeat_ = false;           // of this registration, answered
  int32_t awaited_leader_epoch_ = 0;
  int open_hold_count_ = 0;

  Duration since_call_{};
  Duration since_heartbeat_{};
  Duration beating_for_{};  // since kHeartbeats passed
  Duration calm_left_{};
  int goodbye_count_ = 0;  // heartbeats with want_shutdown, since it was asked to stay if it was
  bool was_asked_to_stay_ = false;
  bool has_ended_ = false;

  std::optional<Kind> step_;  // under way, and begun while it ran
  std::map<Kind, int64_t> step_counts_;
};

}  // namespace kvorum::trouble
