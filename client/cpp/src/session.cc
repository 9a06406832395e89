#include "client/session.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "client/cpp/src/failure.h"
#include "session_group.h"

namespace kvorum::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;

constexpr milliseconds kRenewalPause{50};  // after one that failed
// Bounds the delay in reporting a loss, because waits use the steady clock, which stops in sleep.
constexpr milliseconds kLongestKeeperWait{250};
constexpr milliseconds kLongestClose{5'000};

nanoseconds RenewalInterval(milliseconds ttl) { return ttl / 3; }
// The remaining tenth allows for a controller whose clock runs faster than this one.
nanoseconds TrustedTime(milliseconds ttl) { return ttl * 9 / 10; }
// The part of the trusted time that remains when half the TTL has passed.
nanoseconds SuspendedTime(milliseconds ttl) { return TrustedTime(ttl) - ttl / 2; }
// Short, so that a frozen leader leaves time to find its successor.
milliseconds RenewalTimeout(milliseconds ttl) {
  return std::clamp(ttl / 10, milliseconds(300), milliseconds(3'000));
}

Result<v1::RenewSessionResponse> SendRenewal(ControllerClient& client, const std::string& id,
                                             const CallOptions& call) {
  v1::RenewSessionRequest request;
  request.set_session_id(id);
  return client.RenewSession(std::move(request), call);
}

}  // namespace

nanoseconds TimeSinceBoot() {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return std::chrono::seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
}

StateListener ListenerOf(const SessionOptions& options) {
  if (!options.on_state && !options.on_lost) {
    return nullptr;
  }
  return [on_state = options.on_state, on_lost = options.on_lost](SessionState state) {
    if (on_state) {
      on_state(state);
    }
    if (on_lost && state == SessionState::kLost) {
      on_lost();
    }
  };
}

Result<std::unique_ptr<Session>> Session::Open(ControllerClient& client, SessionOptions options,
                                               const CallOptions& call) {
  SessionGroup* const group = options.group;
  if (group != nullptr && group->is_closed()) {
    return ClosedError();
  }
  v1::OpenSessionRequest request;
  *request.mutable_ttl() =
      google::protobuf::util::TimeUtil::MillisecondsToDuration(options.ttl.count());
  request.set_description(options.description);
  nanoseconds sent = TimeSinceBoot();
  const Result<v1::OpenSessionResponse> opened = client.OpenSession(std::move(request), call);
  if (!opened.ok()) {
    return opened.error();
  }
  // An election may have used up the time that counts from the first attempt.
  if (TimeSinceBoot() - sent > RenewalInterval(options.ttl)) {
    sent = TimeSinceBoot();
    if (const auto renewed = SendRenewal(client, opened->session_id(), call); !renewed.ok()) {
      return renewed.error();
    }
  }
  std::unique_ptr<Session> session(
      new Session(client, std::move(options), opened->session_id(), sent));
  if (group != nullptr && !group->Add(*session)) {
    return ClosedError();
  }
  if (StateListener listener = ListenerOf(session->options_)) {
    const std::lock_guard<std::mutex> lock(session->mutex_);
    session->StartReporter(std::move(listener));
  }
  return session;
}

Session::Session(ControllerClient& client, SessionOptions options, std::string id, nanoseconds sent)
    : client_(client),
      options_(std::move(options)),
      id_(std::move(id)),
      valid_until_(sent + TrustedTime(options_.ttl)),
      keeper_([this, sent] {
        Keep(sent);
        CloseIfAbandoned();
      }) {}

Session::~Session() {
  Close();
  keeper_.join();
  if (reporter_.joinable()) {
    reporter_.join();
  }
}

nanoseconds Session::valid_until() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return valid_until_;
}

bool Session::IsValid() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return TimeSinceBoot() < valid_until_;
}

SessionState Session::state() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return StateAt(TimeSinceBoot());
}

SessionState Session::StateAt(nanoseconds now) const {
  if (now >= valid_until_) {
    return is_closed_ && !is_abandoned_ ? SessionState::kClosed : SessionState::kLost;
  }
  return now >= valid_until_ - SuspendedTime(options_.ttl) ? SessionState::kSuspended
                                                           : SessionState::kConnected;
}

bool Session::ReportTo(StateListener listener) {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (TimeSinceBoot() >= valid_until_ || reporter_.joinable()) {
    return false;
  }
  if (listener || options_.group != nullptr) {  // the group logs the changes
    StartReporter(std::move(listener));
  }
  return true;
}

void Session::StartReporter(StateListener listener) {
  is_reporting_ = true;
  reporter_ = std::thread([this, listener = std::move(listener)] { Report(listener); });
}

void Session::Report(const StateListener& listener) {
  SessionGroup::MarkListenerThread();
  std::unique_lock<std::mutex> lock(mutex_);
  for (SessionState reported = SessionState::kConnected; reported != SessionState::kLost;) {
    const nanoseconds now = TimeSinceBoot();
    const SessionState state = StateAt(now);
    if (state == SessionState::kClosed) {
      break;
    }
    if (std::exchange(reported, state) == state) {
      const nanoseconds next_change = state == SessionState::kConnected
                                          ? valid_until_ - SuspendedTime(options_.ttl)
                                          : valid_until_;
      changed_.wait_for(lock, std::min<nanoseconds>(next_change - now, kLongestKeeperWait));
      continue;
    }
    const bool is_fault = state != SessionState::kConnected && !is_abandoned_;
    lock.unlock();
    if (is_fault && options_.group != nullptr) {
      options_.group->Warn("session " + id_ +
                           (state == SessionState::kLost
                                ? " is lost: it was ended, or not renewed in time"
                                : " is suspended: no renewal was confirmed for half its TTL"));
    }
    if (listener) {
      listener(state);
    }
    lock.lock();
  }
  is_reporting_ = false;
  changed_.notify_all();
}

void Session::Abandon() {
  const std::lock_guard<std::mutex> lock(mutex_);
  is_abandoned_ = is_abandoned_ || !is_closed_;
  valid_until_ = {};
  changed_.notify_all();
}

void Session::CloseIfAbandoned() {
  std::unique_lock<std::mutex> lock(mutex_);
  changed_.wait(lock, [this] { return is_closed_ || is_abandoned_; });
  // After one TTL without renewals the session expires anyway.
  changed_.wait_for(lock, options_.ttl, [this] { return is_closed_ || !is_reporting_; });
  lock.unlock();
  Close();
}

std::optional<CallError> Session::Close() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (std::exchange(is_closed_, true)) {
      return std::nullopt;
    }
    valid_until_ = {};
  }
  changed_.notify_all();
  v1::CloseSessionRequest request;
  request.set_session_id(id_);
  const Result<v1::CloseSessionResponse> answer =
      client_.CloseSession(std::move(request), {.timeout = std::min(options_.ttl, kLongestClose)});
  if (options_.group != nullptr) {
    options_.group->Remove(*this);
  }
  return answer.ok() ? std::nullopt : std::optional(answer.error());
}

void Session::Keep(nanoseconds sent) {
  nanoseconds due = sent + RenewalInterval(options_.ttl);
  std::unique_lock<std::mutex> lock(mutex_);
  for (nanoseconds now = TimeSinceBoot(); now < valid_until_; now = TimeSinceBoot()) {
    if (now < due) {
      changed_.wait_for(lock,
                        std::min<nanoseconds>({due - now, valid_until_ - now, kLongestKeeperWait}));
      continue;
    }
    const milliseconds timeout =
        std::min(RenewalTimeout(options_.ttl), std::chrono::ceil<milliseconds>(valid_until_ - now));
    lock.unlock();
    const Result<v1::RenewSessionResponse> answer = SendRenewal(client_, id_, {.timeout = timeout});
    lock.lock();
    if (answer.ok() && TimeSinceBoot() < valid_until_) {
      valid_until_ = now + TrustedTime(options_.ttl);
      due = now + RenewalInterval(options_.ttl);
      changed_.notify_all();
    } else if (answer.ok() || Classify(answer.error()) == Failure::kOutdated) {
      break;
    } else {
      due = TimeSinceBoot() + kRenewalPause;
    }
  }
  valid_until_ = {};
  changed_.notify_all();
}

}  // namespace kvorum::client
