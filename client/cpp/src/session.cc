#include "client/session.h"

#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <ctime>
#include <utility>

namespace kvorum::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;

constexpr milliseconds kRenewalPause{50};  // after one that failed
// Waits go by the steady clock, which stands still in sleep: so long at most until a loss is told.
constexpr milliseconds kLongestKeeperWait{250};
constexpr milliseconds kLongestClose{5'000};

nanoseconds RenewalInterval(milliseconds ttl) { return ttl / 3; }
// The rest is for a controller whose clock runs faster than this one.
nanoseconds TrustedTime(milliseconds ttl) { return ttl * 9 / 10; }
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

Result<std::unique_ptr<Session>> Session::Open(ControllerClient& client, SessionOptions options) {
  v1::OpenSessionRequest request;
  *request.mutable_ttl() =
      google::protobuf::util::TimeUtil::MillisecondsToDuration(options.ttl.count());
  request.set_description(options.description);
  nanoseconds sent = TimeSinceBoot();
  const Result<v1::OpenSessionResponse> opened = client.OpenSession(std::move(request));
  if (!opened.ok()) {
    return opened.error();
  }
  // An election may have used up the time that counts from the first attempt.
  if (TimeSinceBoot() - sent > RenewalInterval(options.ttl)) {
    sent = TimeSinceBoot();
    if (const auto renewed = SendRenewal(client, opened->session_id(), {}); !renewed.ok()) {
      return renewed.error();
    }
  }
  return std::unique_ptr<Session>(
      new Session(client, std::move(options), opened->session_id(), sent));
}

Session::Session(ControllerClient& client, SessionOptions options, std::string id, nanoseconds sent)
    : client_(client),
      options_(std::move(options)),
      id_(std::move(id)),
      valid_until_(sent + TrustedTime(options_.ttl)),
      keeper_([this, sent] {
        if (Keep(sent) && options_.on_lost) {
          options_.on_lost();
        }
      }) {}

Session::~Session() {
  Close();
  keeper_.join();
}

nanoseconds Session::valid_until() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return valid_until_;
}

bool Session::IsValid() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return TimeSinceBoot() < valid_until_;
}

std::optional<CallError> Session::Close() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (std::exchange(is_closed_, true)) {
      return std::nullopt;
    }
    valid_until_ = {};
  }
  closed_.notify_all();
  v1::CloseSessionRequest request;
  request.set_session_id(id_);
  const Result<v1::CloseSessionResponse> answer =
      client_.CloseSession(std::move(request), {.timeout = std::min(options_.ttl, kLongestClose)});
  return answer.ok() ? std::nullopt : std::optional(answer.error());
}

bool Session::Keep(nanoseconds sent) {
  nanoseconds due = sent + RenewalInterval(options_.ttl);
  std::unique_lock<std::mutex> lock(mutex_);
  for (nanoseconds now = TimeSinceBoot(); now < valid_until_; now = TimeSinceBoot()) {
    if (now < due) {
      closed_.wait_for(lock,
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
    } else if (answer.ok() || answer.error().reason == v1::SESSION_EXPIRED) {
      break;
    } else {
      due = TimeSinceBoot() + kRenewalPause;
    }
  }
  valid_until_ = {};
  return !is_closed_;
}

}  // namespace kvorum::client
