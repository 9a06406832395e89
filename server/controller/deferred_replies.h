#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/common.pb.h"
#include "server/base/budget.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/time.h"
#include "server/controller/applied_wait.h"
#include "server/controller/broker_sessions.h"
#include "server/controller/controller_config.h"
#include "server/controller/pending_replies.h"
#include "server/controller/propagation_waits.h"
#include "server/controller/request_context.h"
#include "server/leader/log_appender.h"
#include "server/leader/plan.h"

namespace kvorum::controller {

// Defers each reply until it is known to be true (metadata rule R1) and, if the request asks for
// it, until brokers have applied its write. Owned by ActiveController; loop thread only. Every
// reply is sent exactly once.
class DeferredReplies {
 public:
  template <typename T>
  using Done = std::function<void(absl::StatusOr<T>)>;

  // The facts about a request that decide when it is answered.
  struct Arrival {
    Offset log_end;  // when the request arrived
    TimePoint deadline;
  };

  // A wait for brokers, with its place in the budget.
  struct BrokerWait {
    AppliedWait wait;
    RequestContext context;
    Budget::Lease lease;
    Cancellation::Watch watch;
  };
  using BrokerWaitPtr = std::shared_ptr<BrokerWait>;

  // Borrows all arguments except `generation`.
  DeferredReplies(const ControllerConfig& config, uint64_t generation, const Plan& plan,
                  LogAppender& log, const BrokerSessions& sessions);

  // Call it when a request arrives, before anything is appended for it.
  Arrival Arrive(TimePoint deadline) const { return {log_.log_end_offset(), deadline}; }

  // Charges a wait to its owner, before anything is appended. Returns null if `wait` is not for
  // brokers, or CLASS_SHED. REQUIRES: `context` has a deadline.
  absl::StatusOr<BrokerWaitPtr> Reserve(const AppliedWait& wait, const RequestContext& context);
  size_t size() const { return pending_.size(); }  // replies that wait for a commit

  // Passes `reply` to `done` once all records appended so far are committed, and this node is known
  // to have led after the request's arrival. If either fails, `done` gets that failure instead.
  template <typename T>
  void Send(absl::StatusOr<T> reply, const Arrival& arrival, Done<T> done) {
    WhenTrue(arrival, Forward(std::move(reply), std::move(done)));
  }
  // Waits only for the commit. Use it if the leadership was confirmed after the request's arrival,
  // or if a deposed leader may give the reply.
  template <typename T>
  void SendCommitted(absl::StatusOr<T> reply, TimePoint deadline, Done<T> done) {
    WhenCommitted(deadline, Forward(std::move(reply), std::move(done)));
  }
  // Waits only for the leadership. Use it if the reply depends on committed records alone.
  template <typename T>
  void SendConfirmed(absl::StatusOr<T> reply, Done<T> done) {
    log_.ConfirmLeadership(Forward(std::move(reply), std::move(done)));
  }
  // Waits like Send, and then until the brokers in `wait` have applied all records below
  // `position`.
  void WhenApplied(const v1::Position& position, const Arrival& arrival, BrokerWaitPtr wait,
                   Done<v1::Propagation> done);
  // Waits for brokers to apply all records below `position`, which must be in the log.
  void AwaitApplied(const v1::Position& position, const AppliedWait& wait,
                    const RequestContext& context, Done<v1::Propagation> done);

  // Converts `at` to a position in this cluster's generation.
  v1::Position ToPosition(OffsetAndEpoch at) const;

  // Called when the applied or rejected offset of `broker` may have changed.
  void OnReport(BrokerId broker) { waits_.OnReport(MakeView(), broker); }
  // Called when brokers may have been fenced or unregistered, or become unreachable while
  // rejoining.
  void OnBrokersChanged() { waits_.OnBrokersChanged(MakeView()); }
  void OnCommitted();

  // Answers the waits that have timed out.
  void Expire(TimePoint now);
  TimePoint NextDeadline() const {
    return std::min(pending_.NextDeadline(), waits_.NextDeadline());
  }

  void Start();
  // Ends current and future waits for brokers immediately, because no more reports will arrive.
  void StopWaitingForBrokers();
  // When leadership is lost, InterruptWaits ends the waits for brokers while the plan still exists.
  // FailPending then fails the replies to uncommitted writes with OUTCOME_UNKNOWN.
  void InterruptWaits() { waits_.InterruptAll(MakeView()); }
  void FailPending();

  // Sets the observer of the time from a commit until all brokers have applied it. One commit is
  // measured at a time.
  void SetPropagationObserver(std::function<void(Duration)> observer) {
    on_propagated_ = std::move(observer);
  }

 private:
  template <typename T>
  static PendingReplies::Reply Forward(absl::StatusOr<T> reply, Done<T> done) {
    return [reply = std::move(reply), done = std::move(done)](const absl::Status& outcome) mutable {
      KVORUM_MUTANT(UnconfirmedErrorKept, if (!reply.ok()) return done(std::move(reply)));
      if (outcome.ok()) {
        done(std::move(reply));
      } else {
        done(outcome);
      }
    };
  }
  void WhenTrue(const Arrival& arrival, PendingReplies::Reply reply);
  void WhenCommitted(TimePoint deadline, PendingReplies::Reply reply);
  void BeginWait(const v1::Position& position, const BrokerWaitPtr& reserved,
                 PropagationWaits::Done done);
  void MeasurePropagation();
  PropagationWaits::View MakeView() const {
    return {plan_.committed()->brokers(), plan_.latest()->brokers(), sessions_};
  }
  absl::Status OutcomeUnknown(ErrorReason reason, Offset end_offset) const;

  const ControllerConfig& config_;
  const uint64_t generation_;
  const Plan& plan_;
  LogAppender& log_;
  const BrokerSessions& sessions_;
  Budget wait_budget_;
  PendingReplies pending_;
  PropagationWaits waits_;
  bool is_stopping_ = false;
  std::function<void(Duration)> on_propagated_;
  bool is_measuring_ = false;
};

// Returns a callback that adds the result of a wait to `response` and passes it to `done`.
template <typename Response, typename Reply>
DeferredReplies::Done<v1::Propagation> WithPropagation(
    Response response, bool hides_brokers, std::function<void(absl::StatusOr<Reply>)> done) {
  return [response = std::move(response), hides_brokers,
          done = std::move(done)](absl::StatusOr<v1::Propagation> propagation) mutable {
    if (!propagation.ok()) {
      done(propagation.status());
      return;
    }
    if (hides_brokers) {
      propagation->clear_brokers();
    }
    *response.mutable_header()->mutable_propagation() = *std::move(propagation);
    done(Reply(std::move(response)));
  };
}

}  // namespace kvorum::controller
