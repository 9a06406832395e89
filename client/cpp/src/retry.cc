#include "client/retry.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/cpp/src/failure.h"
#include "client/random_id.h"

namespace kvorum::client {
namespace {

using std::chrono::milliseconds;
using Clock = TimePoint::Steady;

constexpr milliseconds kInitialBackoff{4};  // an election takes two or three of these
constexpr milliseconds kMaxBackoff{250};
// gRPC ends a call at its deadline. So much later the call is ended without it; see CallTimer.
constexpr milliseconds kGrace{50};
// A retry needs this much time, or a tenth of the call's. If the deadline ended it, an error that
// is known would turn into an unknown outcome.
constexpr Clock::duration kRetryReserve = milliseconds(100);
// Least number of moves to another node before a pause, so that a hint is followed at once also
// when a single endpoint is configured.
constexpr size_t kMinFreeMoves = 2;

// The state of one RunCall.
class CallLoop {
 public:
  CallLoop(Endpoints& endpoints, const CallPlan& plan, const Attempt& attempt)
      : endpoints_(endpoints),
        plan_(plan),
        attempt_(attempt),
        last_retry_(plan.deadline - std::min(kRetryReserve, (plan.deadline - Clock::now()) / 10)),
        free_moves_(MaxFreeMoves()),
        attempt_timeout_(plan.attempt_timeout),
        first_lost_(plan.first_attempt),
        forwards_(plan.pinned_endpoint.empty() && endpoints.HasOneAddress()) {}

  Result<std::string> Run() {
    while (true) {
      const std::string endpoint = Pick();
      if (endpoint.empty()) {
        return LocalError(grpc::StatusCode::INVALID_ARGUMENT, "no endpoints are configured");
      }
      ++attempt_count_;
      std::optional<CallError> error = Try(endpoint);
      if (!error.has_value()) {
        return endpoint;
      }
      const bool is_write = plan_.kind == CallKind::kOnce || plan_.kind == CallKind::kWrite;
      got_lost_ = got_lost_ || (is_write && error->outcome == Outcome::kUnknown);
      const NextStep step = DecideNextStep(*error, plan_.kind);
      if (step == NextStep::kGiveUp || !plan_.pinned_endpoint.empty()) {
        if (error->reason == v1::UNKNOWN) {
          endpoints_.Avoid(endpoint);  // it did not answer: the next call begins elsewhere
        }
        return Final(*std::move(error));
      }
      Steer(endpoint, *error);
      if (!PauseIfNeeded(step, *error)) {
        error->message += fmt::format(" (gave up after {} attempts)", attempt_count_);
        return Final(*std::move(error));
      }
    }
  }

 private:
  size_t MaxFreeMoves() const { return std::max(endpoints_.configured().size(), kMinFreeMoves); }

  std::string Pick() const {
    return plan_.pinned_endpoint.empty() ? endpoints_.Preferred() : plan_.pinned_endpoint;
  }

  std::optional<CallError> Try(const std::string& endpoint) {
    const std::shared_ptr<grpc::Channel> channel =
        plan_.pinned_endpoint.empty() ? endpoints_.ConnectInTurn(endpoint, plan_.deadline)
                                      : endpoints_.Connect(endpoint, plan_.deadline);
    if (channel == nullptr) {
      return endpoints_.NotConnected(endpoint);
    }
    const TimePoint start = Clock::now();
    const grpc::Status status = SendWithAge(channel, start);
    if (status.ok()) {
      endpoints_.served().Add(plan_.request_type);
      return std::nullopt;
    }
    CallError error = endpoints_.served().Parse(plan_.request_type, status);
    if (error.outcome == Outcome::kUnknown && !first_lost_.has_value()) {
      first_lost_ = start;
    }
    if (IsTimeout(error) && plan_.attempt_timeout_grows && AttemptEnd(start) < plan_.deadline) {
      attempt_timeout_ *= 2;
    }
    if (error.from_server()) {
      endpoints_.OnAnswer(endpoint, error.node_id);
    } else if (IsTimeout(error)) {
      endpoints_.channels().OnSilence(channel, start);
    }
    return error;
  }

  grpc::Status SendWithAge(const std::shared_ptr<grpc::Channel>& channel, TimePoint start) {
    if (first_lost_.has_value() && plan_.set_first_attempt_age) {
      plan_.set_first_attempt_age(std::chrono::ceil<milliseconds>(start - *first_lost_));
    }
    return Send(channel, AttemptEnd(start));
  }

  TimePoint AttemptEnd(TimePoint start) const {
    if (plan_.kind == CallKind::kWrite || attempt_timeout_ >= plan_.deadline - start) {
      return plan_.deadline;
    }
    return start + attempt_timeout_;
  }

  grpc::Status Send(const std::shared_ptr<grpc::Channel>& channel, TimePoint end) {
    grpc::ClientContext context;
    context.set_deadline(ToGrpcTime(end));
    if (plan_.prefers_leader) {
      context.AddMetadata("kvorum-forward", "always");
    } else {
      context.AddMetadata(forwards_ ? "kvorum-forward" : "kvorum-no-forward", "1");
    }
    const CallTimer::Limit limit(endpoints_.call_timer(), context, end + kGrace);
    const grpc::Status status = attempt_(channel, context);
    return !status.ok() && limit.is_over() ? NoAnswerInTime() : status;
  }

  CallError Final(CallError error) const {
    // Only a controller's final answer settles the outcome of a lost attempt.
    const bool is_settled = error.from_server() && Classify(error) != Failure::kTransient &&
                            error.reason != v1::REQUEST_TIMED_OUT;
    if (got_lost_ && !is_settled) {
      return AsUnknownOutcome(std::move(error));
    }
    return error;
  }

  void Steer(const std::string& endpoint, const CallError& error) {
    const std::string leader = endpoints_.Locate(error.leader_id, error.leader_endpoint);
    endpoints_.Avoid(endpoint);
    // An unverified address is tried only if forwarding has failed.
    const bool may_follow = forwards_ || std::ranges::count(endpoints_.Candidates(), leader) > 0;
    forwards_ = forwards_ || error.reason == v1::NOT_CONTROLLER;
    if (may_follow && !leader.empty() && leader != endpoint) {
      endpoints_.FollowLeader(leader);
      endpoints_.channels().OnElected(leader, error.leader_epoch);
    }
    const bool is_lost = leader.empty() || endpoints_.channels().IsFailing(leader);
    if (error.leader_id >= 0 && is_lost && endpoints_.configured().size() == 1) {
      // All controllers may be behind one name, which another connection leads to another of them.
      endpoints_.channels().Renew(endpoint);
    }
  }

  // Returns false when the deadline comes first. A few moves are free; then the whole round has
  // been asked (or two nodes point at each other) and only time can help.
  bool PauseIfNeeded(NextStep step, const CallError& error) {
    if (step == NextStep::kMoveOn && free_moves_ > 0) {
      --free_moves_;
      return Clock::now() < last_retry_;
    }
    free_moves_ = MaxFreeMoves();
    if (!backoff_.has_value()) {
      backoff_.emplace(kInitialBackoff, kMaxBackoff, RandomSeed());
    }
    const milliseconds pause =
        std::max(backoff_->Next(), error.retry_delay.value_or(milliseconds(0)));
    if (Clock::now() + pause >= last_retry_) {
      return false;
    }
    endpoints_.Pause(Clock::now() + pause);
    return Clock::now() < last_retry_;
  }

  Endpoints& endpoints_;
  const CallPlan& plan_;
  const Attempt& attempt_;
  std::optional<Backoff> backoff_;  // created on demand, because its seed costs a system call
  const TimePoint last_retry_;      // no retry starts later
  size_t free_moves_;
  milliseconds attempt_timeout_;
  std::optional<TimePoint> first_lost_;  // the start of the first attempt with an unknown outcome
  bool forwards_;  // there is only one address, or a follower has refused the call
  int attempt_count_ = 0;
  bool got_lost_ = false;  // an attempt may have been carried out
};

}  // namespace

Backoff::Backoff(milliseconds initial, milliseconds max, uint64_t seed)
    : initial_(initial),
      max_(max),
      step_(initial),
      random_(static_cast<std::minstd_rand::result_type>(seed)) {}

milliseconds Backoff::Next() {
  const milliseconds step = std::exchange(step_, std::min(max_, step_ * 2));
  std::uniform_int_distribution<int64_t> jitter(step.count() / 2, step.count());
  return milliseconds(jitter(random_));
}

uint64_t RandomSeed() {
  uint64_t seed = 0;
  FillRandomly(&seed, sizeof(seed));
  return seed;
}

NextStep DecideNextStep(const CallError& error, CallKind kind) {
  const bool may_run_twice = kind == CallKind::kWrite && error.outcome == Outcome::kUnknown;
  if (Classify(error) != Failure::kTransient || may_run_twice) {
    return NextStep::kGiveUp;
  }
  return error.retry == RetryAdvice::kSameNode ? NextStep::kBackOff : NextStep::kMoveOn;
}

Result<std::string> RunCall(Endpoints& endpoints, const CallPlan& plan, const Attempt& attempt) {
  return CallLoop(endpoints, plan, attempt).Run();
}

}  // namespace kvorum::client
