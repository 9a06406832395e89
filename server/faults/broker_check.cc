#include "server/faults/broker_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace kvorum::faults {
namespace {

void AwaitStart(Scorecard& card) {
  constexpr std::chrono::seconds kToStart{30};
  card.Await(Point::kRegisters, "did not register with this id at this cluster", kToStart);
}

}  // namespace

BrokerCheck::BrokerCheck(Duration session_timeout, bool is_announced)
    : is_announced_(is_announced), card_(session_timeout) {
  if (is_announced) {
    AwaitStart(card_);
  }
}

void BrokerCheck::Succeed(const BrokerCheck& previous) {
  card_ = previous.card_;
  card_.Reopen();
  AwaitStart(card_);
  step_counts_ = previous.step_counts_;
  if (previous.may_exit_ || previous.is_running()) {
    predecessor_ = {.epoch = previous.epoch_.value_or(-1), .was_killed = !previous.may_exit_};
  }
  HoldSteps();
}

bool BrokerCheck::IsOfSuccessor(const v1::RegisterBrokerRequest& request,
                                const std::string& connection) const {
  if (request.incarnation_id() == incarnation_) {
    return false;
  }
  if (card_.is_closed()) {
    return true;
  }
  const bool is_expected = epoch_.has_value() ? may_register_ : connections_.empty();
  return !is_announced_ && !is_expected && !card_.awaits(Point::kSameIncarnation) &&
         std::find(connections_.begin(), connections_.end(), connection) == connections_.end();
}

void BrokerCheck::OnCall(const std::string& connection) {
  constexpr size_t kMaxConnections = 32;
  std::erase(connections_, connection);
  connections_.push_back(connection);
  if (connections_.size() > kMaxConnections) {
    connections_.pop_front();
  }
  since_call_ = Duration::zero();
  FailOverdue();
}

void BrokerCheck::CheckFirstRegistration(const v1::RegisterBrokerRequest& request) {
  if (std::ranges::contains(request.features(), "metadata.version", &v1::SupportedFeature::name)) {
    card_.Pass(Point::kFeatures);
  } else {
    card_.Fail(Point::kFeatures, "registered without metadata.version in its features");
  }
  if (!predecessor_.has_value()) {
    return;
  }
  const auto [epoch, was_killed] = *predecessor_;
  const bool claims_clean_stop = request.previous_broker_epoch() == epoch;
  if (claims_clean_stop != was_killed) {
    card_.Pass(was_killed ? Point::kCrashRestart : Point::kCleanRestart);
  } else if (was_killed) {
    card_.Fail(Point::kCrashRestart,
               fmt::format("sent previous_broker_epoch {}, though that process was killed", epoch));
  } else {
    card_.Fail(Point::kCleanRestart,
               fmt::format("sent previous_broker_epoch {} after the graceful stop of epoch {}",
                           request.previous_broker_epoch(), epoch));
  }
}

void BrokerCheck::OnRegister(const v1::RegisterBrokerRequest& request) {
  if (incarnation_.empty()) {
    CheckFirstRegistration(request);
  }
  if (request.incarnation_id() == incarnation_) {
    card_.Meet(Point::kSameIncarnation);
  } else if (may_register_) {
    card_.Excuse(Point::kSameIncarnation);
  } else if (card_.awaits(Point::kSameIncarnation)) {
    card_.Fail(Point::kSameIncarnation, "drew another incarnation_id when the answer was lost");
    may_register_ = true;
  } else {
    card_.Fail(Point::kRegistersOnce,
               fmt::format("registered as another incarnation while epoch {} was valid", *epoch_));
  }
  incarnation_ = request.incarnation_id();
  since_heartbeat_ = Duration::zero();
  if (!epoch_.has_value()) {
    card_.Await(Point::kRegisters, "no registration of it was accepted");
  }
}

void BrokerCheck::OnRegistered(int64_t epoch, bool is_answer_lost) {
  if (epoch_ != epoch) {
    if (is_unregistered_) {
      card_.Excuse(Point::kRegistersAgain);
      card_.Pass(Point::kRegistersAgain);
    }
    epoch_ = epoch;
    may_register_ = is_unregistered_ = is_serving_ = has_heartbeat_ = false;
  }
  if (is_answer_lost) {
    card_.Await(Point::kSameIncarnation, "did not repeat a registration whose answer was lost");
    return;
  }
  card_.Meet(Point::kRegisters);
  card_.Await(Point::kServes,
              fmt::format("stayed fenced: no heartbeat with epoch {} had caught up", epoch));
}

void BrokerCheck::OnRegistrationRefused(v1::ErrorReason reason, const std::string& message) {
  if (reason == v1::DUPLICATE_BROKER_REGISTRATION) {
    card_.Postpone();  // it must wait for the previous incarnation's session to end
  } else if (reason == v1::INVALID_REGISTRATION || reason == v1::INVALID_REQUEST ||
             reason == v1::INCONSISTENT_CLUSTER_ID || reason == v1::UNSUPPORTED_VERSION) {
    card_.Fail(Point::kRegisters, fmt::format("{}: {}", v1::ErrorReason_Name(reason), message));
  }
}

void BrokerCheck::OnApplied(int64_t offset) {
  if (known_end_.has_value() && offset > *known_end_) {
    card_.Fail(Point::kUnknownRecord,
               fmt::format("reported {} as applied, beyond a record of an unknown type", offset));
  }
  stream_.OnApplied(offset);
}

void BrokerCheck::CheckLogEnds(const v1::HeartbeatRequest& request) {
  has_told_log_end_ |= std::ranges::any_of(
      request.log_ends(), [](const v1::PartitionLogEnd& end) { return end.log_end_offset() > 0; });
  if (request.log_ends_are_told() && has_told_log_end_) {
    card_.Meet(Point::kLogEnds);
  } else if (request.log_ends_are_told()) {
    card_.Fail(Point::kLogEnds, "reported only empty logs, though it had acknowledged writes");
  }
}

void BrokerCheck::OnHeartbeat(const v1::HeartbeatRequest& request) {
  OnApplied(request.applied_offset());
  if (owes_log_ends()) {
    CheckLogEnds(request);
  }
  since_heartbeat_ = Duration::zero();
  if (beating_for_ > card_.patience()) {
    beating_for_ = Duration::zero();
    card_.Pass(Point::kHeartbeats);
  }
  if (request.want_fence()) {
    card_.Excuse(Point::kReturns);
    card_.Excuse(Point::kServes);
  }
  if (request.want_shutdown()) {
    ++goodbye_count_;
    card_.Meet(Point::kUnknownRecord);
    card_.Close();
    calm_left_ = card_.patience();
  }
}

void BrokerCheck::OnHeartbeatAnswered(const v1::HeartbeatResponse& response) {
  const int32_t leader_epoch = response.header().leader_epoch();
  if (leader_epoch_.has_value() && leader_epoch > *leader_epoch_) {
    card_.Pass(Point::kFindsLeader);
    if (has_heartbeat_) {
      card_.Pass(Point::kRegistersOnce);
    }
  }
  if (leader_epoch >= awaited_leader_epoch_) {
    card_.Excuse(Point::kFindsLeader);
  }
  if (rejection_epoch_.has_value() && leader_epoch > *rejection_epoch_) {
    card_.Await(Point::kRepeatsRejection, "did not send `rejected` to the new leader");
  }
  leader_epoch_ = leader_epoch;
  has_heartbeat_ = true;
  if (!response.is_fenced()) {
    card_.Meet(Point::kReturns);
    card_.Excuse(Point::kServes);
    if (!is_serving_) {
      card_.Pass(Point::kServes);
    }
  }
  is_serving_ = !response.is_fenced();
  if (response.in_controlled_shutdown() && !std::exchange(was_asked_to_stay_, true)) {
    goodbye_count_ = 1;
  }
  if (response.should_shutdown() && !std::exchange(has_ended_, true)) {
    may_exit_ = true;
    card_.Pass(Point::kLeaves);
  }
}

void BrokerCheck::OnAcknowledge(const v1::AcknowledgeMetadataRequest& request) {
  OnApplied(request.applied_offset());
  if (request.has_rejected()) {
    card_.Fail(Point::kAcknowledges,
               fmt::format("rejected the record at {}: {:.1024}", request.rejected().offset(),
                           request.rejected().message()));
  }
}

void BrokerCheck::OnRejectionAnswered(int32_t leader_epoch) {
  card_.Meet(Point::kUnknownRecord);
  if (rejection_epoch_.has_value() && leader_epoch > *rejection_epoch_) {
    card_.Excuse(Point::kRepeatsRejection);
    card_.Pass(Point::kRepeatsRejection);
  }
  rejection_epoch_ = leader_epoch;
}

void BrokerCheck::OnHold(bool has_deadline) {
  ++open_hold_count_;
  if (has_deadline) {
    card_.Fail(Point::kHoldsSession, "called HoldSession with a deadline");
  }
  card_.Meet(Point::kHoldsSession);
}

void BrokerCheck::OnHoldEnded() {
  if (--open_hold_count_ == 0) {
    card_.Await(Point::kHoldsSession, "did not call HoldSession again after it had ended");
  }
}

void BrokerCheck::OnStepBegun(const Step& step) {
  if (is_running()) {
    card_.set_step(step.number);
    step_ = step.kind;
  }
}

void BrokerCheck::OnStepOver() {
  if (step_.has_value() && is_running()) {
    ++step_counts_[*step_];
  }
  step_.reset();
}

void BrokerCheck::OnLeaderChanged(int32_t leader_id, int32_t leader_epoch) {
  if (leader_epoch_.has_value() && *leader_epoch_ < leader_epoch) {
    awaited_leader_epoch_ = leader_epoch;
    card_.Await(Point::kFindsLeader,
                fmt::format("no heartbeat succeeded at the new leader, node {}", leader_id));
  }
}

void BrokerCheck::OnRegistrationGone(int64_t epoch) {
  if (epoch_ == epoch) {
    PermitRegistration();
    card_.Excuse(Point::kServes);
    card_.Await(Point::kRegistersAgain,
                fmt::format("did not register again when epoch {} was no longer valid", epoch));
  }
}

void BrokerCheck::OnReconnected() {
  if (is_running() && step_ == Kind::kCutOff) {
    card_.Await(Point::kReturns, "stayed fenced after it had been cut off");
  }
}

void BrokerCheck::SendUnknownRecords() {
  if (is_running() && !known_end_.has_value()) {
    known_end_ = stream_.delivered();
    card_.LimitTo({Point::kUnknownRecord, Point::kRepeatsRejection});
    card_.Await(Point::kUnknownRecord, "did not reject a record of an unknown type");
  }
}

void BrokerCheck::AskForLogEnds() {
  card_.Await(Point::kLogEnds, "did not set log_ends_are_told after wants_log_ends");
}

void BrokerCheck::OnProcessEnded(const std::string& how) {
  if (std::exchange(has_ended_, true)) {
    return;
  }
  card_.Meet(Point::kUnknownRecord);
  // Two cases get no verdict: an unregistered broker has nothing to hand over, and a broker that
  // asked repeatedly may have reached its timeout.
  if (card_.awaits(Point::kRegisters)) {
    card_.Fail(Point::kRegisters, how + " before it had an epoch");
  } else if (is_announced_ && card_.awaits(Point::kRegistersAgain)) {
    card_.Fail(Point::kRegistersAgain, how + " when it was unregistered");
  } else if (goodbye_count_ == 0 && !may_register_) {
    card_.Fail(Point::kLeaves, how + " without want_shutdown");
  } else if (goodbye_count_ == 1 && !may_register_) {
    card_.Fail(Point::kLeaves, how + " after one want_shutdown, before should_shutdown");
  }
  card_.Close();
}

void BrokerCheck::Advance(Duration elapsed, bool is_hindered) {
  calm_left_ -= std::min(calm_left_, elapsed);
  hold_left_ -= std::min(hold_left_, elapsed);
  if (epoch_.has_value()) {
    since_heartbeat_ += elapsed;
    beating_for_ += elapsed;
  }
  if (is_hindered) {
    return;
  }
  since_call_ += elapsed;
  card_.Advance(elapsed);
  // Overdue reactions count only while the process is known to be alive, so that a crash is
  // reported as a single failure.
  if ((is_announced_ && card_.awaits(Point::kRegisters)) || stream_.is_open() ||
      open_hold_count_ > 0) {
    since_call_ = Duration::zero();  // an open call counts as activity
    FailOverdue();
  } else if (since_call_ > card_.patience()) {
    OnProcessEnded("vanished");
  }
}

void BrokerCheck::FailOverdue() {
  card_.FailOverdue();
  if (since_heartbeat_ > card_.patience()) {
    card_.Fail(Point::kHeartbeats, fmt::format("sent no heartbeat for {}, the session timeout",
                                               SecondsText(card_.patience())));
  }
}

bool BrokerCheck::needs_calm() const {
  return !has_ended_ && (card_.awaits_reaction() || calm_left_ > Duration::zero());
}

dev::v1::CheckBrokerResponse BrokerCheck::Report(const std::set<Kind>& kinds) const {
  dev::v1::CheckBrokerResponse response;
  card_.Report(kinds, response);
  if (step_counts_.size() == kinds.size() && !kinds.empty()) {
    const auto by_count = [](const auto& a, const auto& b) { return a.second < b.second; };
    response.set_round_count(
        std::min_element(step_counts_.begin(), step_counts_.end(), by_count)->second);
  }
  response.set_has_blocked_isr_change(isr_.has_blocked_change());
  response.set_has_ended(has_ended_);
  response.set_is_calm(!card_.awaits_reaction());
  return response;
}

}  // namespace kvorum::faults
