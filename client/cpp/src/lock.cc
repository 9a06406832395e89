#include "client/lock.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <atomic>
#include <utility>

namespace kvorum::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;

// A waiting call is answered as soon as the lock is free. It ends after this time all the same, so
// that a frozen leader is noticed.
constexpr milliseconds kLongestLockCall{2'500};

// Who is first, the grant or the loss of the session.
enum class Claim { kWaiting, kHeld, kLost };

// The lock's number; 0: `end` has come, or the session is lost or closed.
Result<int64_t> WaitInQueue(ControllerClient& client, const LockOptions& options, Session& session,
                            nanoseconds end) {
  const std::stop_callback stopper(options.stop, [&session] { session.Close(); });
  v1::AcquireLockRequest request;
  request.set_session_id(session.id());
  request.set_namespace_(options.name_space);
  request.set_key(options.key);
  request.set_value(options.value);
  do {
    const auto wait = std::clamp<nanoseconds>(end - TimeSinceBoot(), {}, kLongestLockCall);
    *request.mutable_wait_timeout() =
        google::protobuf::util::TimeUtil::NanosecondsToDuration(wait.count());
    const Result<v1::AcquireLockResponse> answer = client.AcquireLock(request);
    if (answer.ok()) {
      if (answer->lock_number() != 0) {
        return answer->lock_number();
      }
    } else if (answer.error().reason == v1::SESSION_EXPIRED) {
      break;
    } else if (DecideNextStep(answer.error(), CallKind::kIdempotent) == NextStep::kGiveUp ||
               TimeSinceBoot() >= end) {
      return answer.error();
    }
  } while (session.IsValid() && TimeSinceBoot() < end);
  return int64_t{0};
}

}  // namespace

Result<std::unique_ptr<Lock>> Lock::Acquire(ControllerClient& client, const LockOptions& options) {
  constexpr milliseconds kForEver = std::chrono::years(100);
  const nanoseconds end =
      TimeSinceBoot() + std::clamp(options.wait.value_or(kForEver), milliseconds(0), kForEver);
  // A waiter that has lost its session queues again with another.
  do {
    const auto claim = std::make_shared<std::atomic<Claim>>(Claim::kWaiting);
    SessionOptions own = options.session;
    own.on_lost = [claim, tell = options.session.on_lost] {
      if (claim->exchange(Claim::kLost) == Claim::kHeld && tell) {
        tell();
      }
    };
    Result<std::unique_ptr<Session>> opened = Session::Open(client, std::move(own));
    if (!opened.ok()) {
      return opened.error();
    }
    std::unique_ptr<Session> session = std::move(opened).value();
    const Result<int64_t> number = WaitInQueue(client, options, *session, end);
    if (!number.ok()) {
      return number.error();
    }
    if (*number != 0 && session->IsValid() && claim->exchange(Claim::kHeld) == Claim::kWaiting) {
      return std::unique_ptr<Lock>(new Lock(client, options, std::move(session), *number));
    }
  } while (!options.stop.stop_requested() && TimeSinceBoot() < end);
  return std::unique_ptr<Lock>();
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
