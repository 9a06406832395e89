#include "client/ephemeral_entry.h"

#include <utility>

#include "session_group.h"

namespace kvorum::client {
namespace {

constexpr std::chrono::milliseconds kFirstRegistrationPause{50};
constexpr std::chrono::milliseconds kLongestRegistrationPause{1'000};

}  // namespace

EphemeralEntry::EphemeralEntry(ControllerClient& client, v1::PutEntryRequest request,
                               SessionOptions options)
    : client_(client),
      key_(request.key()),
      listener_(ListenerOf(options)),
      options_{.ttl = options.ttl,
               .description = std::move(options.description),
               .group = options.group},
      request_(std::move(request)) {}

EphemeralEntry::~EphemeralEntry() {
  Close();
  if (worker_.joinable()) {
    worker_.join();
  }
}

std::optional<CallError> EphemeralEntry::Start() {
  std::optional<CallError> error = Register();
  if (!error.has_value()) {
    Follow();
    worker_ = std::thread([this] { RegisterAfterEachLoss(); });
  }
  return error;
}

SessionState EphemeralEntry::state() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (is_closed_) {
    return SessionState::kClosed;
  }
  const SessionState state = session_->state();
  return state == SessionState::kClosed ? SessionState::kLost : state;
}

std::optional<CallError> EphemeralEntry::SetValue(std::string value) {
  const std::lock_guard<std::mutex> writing(writing_);
  v1::PutEntryRequest request = request_;
  request.set_value(std::move(value));
  request.set_session_id(session_->id());
  if (const auto written = client_.PutEntry(request); !written.ok()) {
    return written.error();
  }
  request_ = std::move(request);
  return std::nullopt;
}

std::optional<CallError> EphemeralEntry::Close() {
  {
    const std::scoped_lock lock(writing_, mutex_);
    is_closed_ = true;
  }
  changed_.notify_all();
  return session_ == nullptr ? std::nullopt : session_->Close();  // it is no longer replaced
}

std::optional<CallError> EphemeralEntry::Register() {
  Result<std::unique_ptr<Session>> opened = Session::Open(client_, options_);
  if (!opened.ok()) {
    return opened.error();
  }
  std::unique_ptr<Session> session = std::move(opened).value();  // destroyed after the unlocking
  const std::lock_guard<std::mutex> writing(writing_);
  if (is_closed_) {
    return ClosedError();
  }
  request_.set_session_id(session->id());
  if (const auto written = client_.PutEntry(request_); !written.ok()) {
    return written.error();
  }
  const std::lock_guard<std::mutex> lock(mutex_);
  session_.swap(session);
  is_lost_ = false;
  return std::nullopt;
}

// A conditional write needs no permission to read. It fails, and appends nothing, if the key
// exists.
void EphemeralEntry::RestoreIfDeleted() {
  const std::lock_guard<std::mutex> writing(writing_);
  if (state() == SessionState::kConnected) {
    v1::PutEntryRequest request = request_;
    request.set_expected_version(0);
    client_.PutEntry(std::move(request), {.timeout = std::chrono::seconds(1)});
  }
}

void EphemeralEntry::Follow() {
  if (!session_->ReportTo([this](SessionState state) { OnState(state); }) &&
      state() != SessionState::kClosed) {
    OnState(SessionState::kLost);
  }
}

void EphemeralEntry::OnState(SessionState state) {
  if (listener_) {
    listener_(state);
  }
  const std::lock_guard<std::mutex> lock(mutex_);
  is_lost_ = state == SessionState::kLost;
  changed_.notify_all();
}

void EphemeralEntry::RegisterAfterEachLoss() {
  SessionGroup::MarkListenerThread();
  OutageLog outage(SessionGroup::LogOf(options_.group), "register the entry " + key_);
  Backoff backoff(kFirstRegistrationPause, kLongestRegistrationPause, RandomSeed());
  std::unique_lock<std::mutex> lock(mutex_);
  while (true) {
    while (!changed_.wait_for(lock, options_.ttl / 3, [this] { return is_lost_ || is_closed_; })) {
      lock.unlock();
      RestoreIfDeleted();
      lock.lock();
    }
    if (is_closed_) {
      return;
    }
    lock.unlock();
    session_->Close();
    const std::optional<CallError> error = Register();
    if (!error.has_value()) {
      outage.OnSuccess();
      backoff.Reset();
      OnState(SessionState::kConnected);
      Follow();
    } else if (options_.group->is_closed() || state() == SessionState::kClosed) {
      return;
    } else {
      outage.OnFailure(ToText(*error));
    }
    lock.lock();
    if (error.has_value()) {
      changed_.wait_for(lock, backoff.Next(), [this] { return is_closed_; });
    }
  }
}

}  // namespace kvorum::client
