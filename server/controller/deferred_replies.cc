#include "server/controller/deferred_replies.h"

#include <fmt/format.h>

#include <string>

#include "server/base/check.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"

namespace kvorum::controller {
namespace {

// A wait for brokers ends this long before the call's deadline, so that the reply arrives in time.
constexpr Duration kReplyMargin = std::chrono::milliseconds(100);
// Propagation is measured for one commit at a time, and for at most this long.
constexpr Duration kMeasureTimeout = std::chrono::seconds(60);
// A wait tracks each broker separately.
constexpr size_t kWaitBytesPerBroker = 128;
constexpr size_t kMaxWaitBytes = size_t{128} << 20;

}  // namespace

DeferredReplies::DeferredReplies(const ControllerConfig& config, uint64_t generation,
                                 const Plan& plan, LogAppender& log, const BrokerSessions& sessions)
    : config_(config),
      generation_(generation),
      plan_(plan),
      log_(log),
      sessions_(sessions),
      wait_budget_({"broker_waits", "requests that wait for brokers", config.max_applied_waits,
                    kMaxWaitBytes},
                   config.budgets) {}

void DeferredReplies::Start() {
  KVORUM_CHECK(pending_.empty(), "{} replies are pending at activation", pending_.size());
  is_stopping_ = false;
}

absl::StatusOr<DeferredReplies::BrokerWaitPtr> DeferredReplies::Reserve(
    const AppliedWait& wait, const RequestContext& context) {
  if (!wait.is_for_brokers()) {
    return BrokerWaitPtr();
  }
  const size_t brokers = wait.kind == v1::WAIT_APPLIED_BY
                             ? wait.brokers.size()
                             : plan_.latest()->brokers().brokers.size();
  KVORUM_ASSIGN_OR_RETURN(
      Budget::Lease lease,
      wait_budget_.Acquire(context.owner(), {1, brokers * kWaitBytesPerBroker}));
  return std::make_shared<BrokerWait>(BrokerWait{wait, context, std::move(lease), {}});
}

void DeferredReplies::WhenCommitted(TimePoint deadline, PendingReplies::Reply reply) {
  const Offset appended = plan_.latest()->provenance().end_offset;
  bool is_committed = appended <= plan_.committed_end();
  KVORUM_MUTANT(ReplyAtAppend, is_committed = true);
  if (is_committed) {
    reply(absl::OkStatus());
  } else {
    pending_.Add(appended, deadline, std::move(reply));
  }
}

// The commit of a record that was appended after the request's arrival confirms the leadership too.
void DeferredReplies::WhenTrue(const Arrival& arrival, PendingReplies::Reply reply) {
  bool appends_proof = plan_.latest()->provenance().end_offset > arrival.log_end;
  KVORUM_MUTANT(ReplyUnconfirmed, appends_proof = true);
  if (appends_proof) {
    WhenCommitted(arrival.deadline, std::move(reply));
    return;
  }
  KVORUM_MUTANT(EmptyReplyUncommitted, return log_.ConfirmLeadership(reply));
  WhenCommitted(arrival.deadline, [this, arrived_at = arrival.log_end,
                                   reply = std::move(reply)](const absl::Status& outcome) {
    if (!outcome.ok() || plan_.committed_end() > arrived_at) {
      reply(outcome);
    } else {
      log_.ConfirmLeadership(reply);
    }
  });
}

void DeferredReplies::WhenApplied(const v1::Position& position, const Arrival& arrival,
                                  BrokerWaitPtr wait, Done<v1::Propagation> done) {
  WhenTrue(arrival, [this, position, epoch = plan_.epoch(), wait = std::move(wait),
                     done = std::move(done)](const absl::Status& outcome) {
    if (!outcome.ok()) {
      done(outcome);
    } else if (plan_.is_started() && plan_.epoch() == epoch) {
      BeginWait(position, wait, done);
    } else {
      v1::Propagation interrupted;  // the leadership ended in the turn that confirmed it
      *interrupted.mutable_position() = position;
      interrupted.set_outcome(v1::Propagation::OUTCOME_LEADER_CHANGED);
      done(std::move(interrupted));
    }
  });
}

void DeferredReplies::AwaitApplied(const v1::Position& position, const AppliedWait& wait,
                                   const RequestContext& context, Done<v1::Propagation> done) {
  const absl::StatusOr<BrokerWaitPtr> reserved = Reserve(wait, context);
  if (!reserved.ok()) {
    done(reserved.status());
    return;
  }
  const bool is_committed = Offset(position.offset()) <= plan_.committed_end();
  if (!is_committed && pending_.size() >= config_.max_pending_replies) {
    done(MakeError(
        ErrorReason::CLASS_SHED,
        fmt::format(
            "{} requests wait for a commit, which is this controller's limit; try again later",
            pending_.size())));
    return;
  }
  if (wait.is_for_brokers() && is_committed) {
    BeginWait(position, *reserved, std::move(done));
    return;
  }
  if (wait.is_for_brokers()) {
    WhenApplied(position, Arrive(context.deadline), *reserved, std::move(done));
    return;
  }
  v1::Propagation propagation;
  *propagation.mutable_position() = position;
  propagation.set_outcome(v1::Propagation::OUTCOME_APPLIED);
  if (is_committed) {
    done(std::move(propagation));
  } else {
    SendCommitted<v1::Propagation>(std::move(propagation), context.deadline, std::move(done));
  }
}

void DeferredReplies::BeginWait(const v1::Position& position, const BrokerWaitPtr& reserved,
                                PropagationWaits::Done done) {
  const TimePoint now = sessions_.now();
  const RequestContext& context = reserved->context;
  const TimePoint deadline = context.is_cancelled() ? now
                                                    : std::min(context.deadline - kReplyMargin,
                                                               now + reserved->wait.timeout);
  // The callback keeps the lease and the watch until the wait ends.
  const PropagationWaits::WaitId id = waits_.Add(
      MakeView(), reserved->wait, position, deadline,
      [reserved, done = std::move(done)](v1::Propagation result) { done(std::move(result)); });
  reserved->watch =
      Cancellation::Watch(context.cancellation, [this, id] { waits_.Cancel(MakeView(), id); });
  if (is_stopping_) {
    waits_.InterruptAll(MakeView());
  } else if (deadline <= now) {
    waits_.Expire(MakeView(), now);
  }
}

void DeferredReplies::OnCommitted() {
  pending_.CompleteUpTo(plan_.committed_end());
  MeasurePropagation();
}

void DeferredReplies::MeasurePropagation() {
  if (!on_propagated_ || is_measuring_) {
    return;
  }
  is_measuring_ = true;
  AppliedWait wait;
  wait.kind = v1::WAIT_APPLIED_BY_ALL;
  waits_.Add(MakeView(), wait, ToPosition(plan_.committed()->provenance().position()),
             sessions_.now() + kMeasureTimeout,
             [this, committed_at = sessions_.now()](const v1::Propagation& propagation) {
               is_measuring_ = false;
               if (propagation.brokers_size() > 0 &&
                   (propagation.outcome() == v1::Propagation::OUTCOME_APPLIED ||
                    propagation.outcome() == v1::Propagation::OUTCOME_TIMED_OUT)) {
                 on_propagated_(sessions_.now() - committed_at);
               }
             });
}

void DeferredReplies::Expire(TimePoint now) {
  pending_.Expire(now, [this](Offset end_offset) {
    return OutcomeUnknown(ErrorReason::REQUEST_TIMED_OUT, end_offset);
  });
  waits_.Expire(MakeView(), now);
}

void DeferredReplies::StopWaitingForBrokers() {
  is_stopping_ = true;
  if (plan_.is_started()) {
    InterruptWaits();
  }
}

void DeferredReplies::FailPending() {
  pending_.FailAll([this](Offset end_offset) {
    return OutcomeUnknown(ErrorReason::OUTCOME_UNKNOWN, end_offset);
  });
}

v1::Position DeferredReplies::ToPosition(OffsetAndEpoch at) const {
  v1::Position position;
  position.set_generation(generation_);
  position.set_epoch(at.epoch.value());
  position.set_offset(at.offset.value());
  return position;
}

absl::Status DeferredReplies::OutcomeUnknown(ErrorReason reason, Offset end_offset) const {
  const Epoch epoch = plan_.epoch();
  absl::Status status =
      MakeError(reason, fmt::format("appended below offset {} in epoch {}, but not known to be "
                                    "committed; read again to find out whether it was",
                                    end_offset, epoch));
  SetErrorFact(status, "position_generation", std::to_string(generation_));
  SetErrorFact(status, "position_epoch", std::to_string(epoch.value()));
  SetErrorFact(status, "position_offset", std::to_string(end_offset.value()));
  return status;
}

}  // namespace kvorum::controller
