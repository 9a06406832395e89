#include "client/lock.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "client/cpp/src/failure.h"
#include "session_group.h"

namespace kvorum::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;

// A waiting call is answered as soon as the lock is free. It ends after this time all the same, so
// that a frozen leader is noticed.
constexpr milliseconds kLongestLockCall{2'500};
constexpr milliseconds kEndlessLockWait = std::chrono::years(100);
// These bound the calls of a wait through outages. A short wait must still leave time to connect.
constexpr milliseconds kShortestLockCall{2'000};
constexpr milliseconds kLongestSessionOpening{5'000};
constexpr milliseconds kLockAnswerTime{1'000};
constexpr milliseconds kLockRetryPause{50};

struct LockGrant {
  std::unique_ptr<Session> session;  // null if the wait ended without the lock
  int64_t number = 0;
};

// One wait for a lock. Used by the calling thread only.
class Acquisition {
 public:
  Acquisition(ControllerClient& client, const LockOptions& options)
      : client_(client),
        options_(options),
        end_(TimeSinceBoot() + std::clamp(options.wait.value_or(kEndlessLockWait), milliseconds(0),
                                          kEndlessLockWait)),
        outage_(SessionGroup::LogOf(options.session.group), "request the lock " + options.key) {}

  Result<LockGrant> Run() {
    do {
      Result<LockGrant> grant = TryInNewSession();
      if (grant.ok()) {
        return grant;
      }
      // A waiter that has lost its session queues again with another.
      const Failure failure = Classify(grant.error());
      const bool has_expired = failure == Failure::kOutdated;
      if (!has_expired && (failure != Failure::kTransient || !options_.waits_through_outages)) {
        return grant;
      }
      if (options_.stop.stop_requested()) {
        return LockGrant();
      }
      if (left() <= nanoseconds(0)) {
        return options_.waits_through_outages ? std::move(grant) : LockGrant();
      }
      if (!has_expired) {
        outage_.OnFailure(ToText(grant.error()));
        PauseUnlessStopped();
      }
    } while (!options_.stop.stop_requested());
    return LockGrant();
  }

 private:
  nanoseconds left() const { return end_ - TimeSinceBoot(); }

  void PauseUnlessStopped() const {
    std::mutex mutex;
    std::unique_lock lock(mutex);
    std::condition_variable_any().wait_for(lock, options_.stop, kLockRetryPause,
                                           [] { return false; });
  }

  CallOptions CallWithin(nanoseconds time) const {
    if (!options_.waits_through_outages || options_.wait == milliseconds(0)) {
      return {};
    }
    return {.timeout = std::max(std::chrono::ceil<milliseconds>(time), kShortestLockCall)};
  }

  Result<LockGrant> TryInNewSession() {
    SessionOptions silent = options_.session;
    silent.on_lost = nullptr;
    silent.on_state = nullptr;
    Result<std::unique_ptr<Session>> opened =
        Session::Open(client_, std::move(silent),
                      CallWithin(std::min<nanoseconds>(left(), kLongestSessionOpening)));
    if (!opened.ok()) {
      return opened.error();
    }
    std::unique_ptr<Session> session = std::move(opened).value();
    const Result<int64_t> number = WaitInQueue(*session);
    if (number.ok() && *number != 0 && session->ReportTo(ListenerOf(options_.session))) {
      return LockGrant{std::move(session), *number};
    }
    const bool is_valid = session->IsValid();
    if (options_.session.group != nullptr) {
      options_.session.group->Discard(std::move(session), kLockAnswerTime);
    }
    if (!number.ok()) {
      return number.error();
    }
    if (is_valid) {
      return LockGrant();
    }
    CallError lost = LocalError(grpc::StatusCode::UNAVAILABLE,
                                "the session was lost while it waited for " + options_.key);
    lost.reason = v1::SESSION_EXPIRED;
    return lost;
  }

  // Returns the fencing token, or 0 if the wait is over or the session is no longer valid.
  Result<int64_t> WaitInQueue(Session& session) {
    const std::stop_callback stopper(options_.stop, [&session] { session.Close(); });
    v1::AcquireLockRequest request;
    request.set_session_id(session.id());
    request.set_namespace_(options_.name_space);
    request.set_key(options_.key);
    request.set_value(options_.value);
    do {
      const auto wait = std::clamp<nanoseconds>(left(), {}, kLongestLockCall);
      *request.mutable_wait_timeout() =
          google::protobuf::util::TimeUtil::NanosecondsToDuration(wait.count());
      const Result<v1::AcquireLockResponse> answer =
          client_.AcquireLock(request, CallWithin(wait + kLockAnswerTime));
      if (answer.ok()) {
        outage_.OnSuccess();
        if (answer->lock_number() != 0) {
          return answer->lock_number();
        }
      } else if (Classify(answer.error()) != Failure::kTransient || left() <= nanoseconds(0)) {
        return answer.error();
      } else {
        outage_.OnFailure(ToText(answer.error()));
      }
    } while (session.IsValid() && left() > nanoseconds(0));
    return int64_t{0};
  }

  ControllerClient& client_;
  const LockOptions& options_;
  const nanoseconds end_;
  OutageLog outage_;
};

}  // namespace

Result<std::unique_ptr<Lock>> Lock::Acquire(ControllerClient& client, const LockOptions& options) {
  Result<LockGrant> result = Acquisition(client, options).Run();
  if (!result.ok()) {
    return result.error();
  }
  auto [session, number] = std::move(result).value();
  return std::unique_ptr<Lock>(
      session == nullptr ? nullptr : new Lock(client, options, std::move(session), number));
}

Lock::Lock(ControllerClient& client, const LockOptions& options, std::unique_ptr<Session> session,
           int64_t number)
    : client_(client), session_(std::move(session)) {
  guard_.mutable_lock()->set_namespace_(options.name_space);
  guard_.mutable_lock()->set_key(options.key);
  guard_.mutable_lock()->set_lock_number(number);
}

Result<v1::PutEntryResponse> Lock::SetValue(std::string value) {
  v1::PutEntryRequest request;
  request.set_namespace_(guard_.lock().namespace_());
  request.set_key(guard_.lock().key());
  request.set_value(std::move(value));
  request.set_session_id(session_->id());
  return client_.PutEntry(std::move(request));
}

}  // namespace kvorum::client
