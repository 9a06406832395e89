#include "server/controller/deferred_replies.h"

#include <fmt/format.h>

#include <string>

#include "server/base/check.h"
#include "server/base/mutants.h"

namespace kvorum::controller {
namespace {

// A wait for brokers ends this long before the call's deadline, so that the reply arrives in time.
constexpr Duration kReplyMargin = std::chrono::milliseconds(100);
// Propagation is measured for one commit at a time, and for at most this long.
constexpr Duration kMeasureTimeout = std::chrono::seconds(60);

}  // namespace

void DeferredReplies::Start() {
  KVORUM_CHECK(pending_.empty(), "{} replies are pending at activation", pending_.size());
  is_stopping_ = false;
}

absl::Status DeferredReplies::CheckRoom(const AppliedWait& wait) const {
  if (!wait.is_for_brokers() || waits_.size() < config_.max_applied_waits) {
    return absl::OkStatus();
  }
  return MakeError(ErrorReason::CLASS_SHED,
                   fmt::format("{} requests wait for brokers, which is this controller's limit; "
                               "write with WAIT_COMMITTED, or try again later",
                               waits_.size()));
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

void DeferredReplies::WhenApplied(const v1::Position& position, const AppliedWait& wait,
                                  TimePoint deadline, Done<v1::Propagation> done) {
  WhenCommitted(deadline, [this, position, wait, deadline,
                           done = std::move(done)](const absl::Status& outcome) {
    if (outcome.ok()) {
      BeginWait(position, wait, deadline - kReplyMargin, done);
    } else {
      done(outcome);
    }
  });
}

void DeferredReplies::AwaitApplied(const v1::Position& position, const AppliedWait& wait,
                                   TimePoint deadline, Done<v1::Propagation> done) {
  if (absl::Status status = CheckRoom(wait); !status.ok()) {
    done(std::move(status));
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
    BeginWait(position, wait, deadline - kReplyMargin, std::move(done));
    return;
  }
  if (wait.is_for_brokers()) {
    WhenApplied(position, wait, deadline, std::move(done));
    return;
  }
  v1::Propagation propagation;
  *propagation.mutable_position() = position;
  propagation.set_outcome(v1::Propagation::OUTCOME_APPLIED);
  if (is_committed) {
    done(std::move(propagation));
  } else {
    Send<v1::Propagation>(std::move(propagation), deadline, std::move(done));
  }
}

void DeferredReplies::BeginWait(const v1::Position& position, const AppliedWait& wait,
                                TimePoint deadline, PropagationWaits::Done done) {
  const TimePoint now = sessions_.now();
  deadline = std::min(deadline, now + wait.timeout);
  waits_.Add(MakeView(), wait, position, deadline, std::move(done));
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
