#include "session_group.h"

#include "client/shown_text.h"

namespace kvorum::client {
namespace {

thread_local bool is_listener_thread = false;

}  // namespace

CallError ClosedError() { return LocalError(grpc::StatusCode::CANCELLED, "the client is closed"); }

bool SessionGroup::Add(Session& session) {
  const std::lock_guard<std::mutex> lock(mutex_);
  return !is_closed_ && sessions_.insert(&session).second;
}

void SessionGroup::Remove(Session& session) {
  const std::lock_guard<std::mutex> lock(mutex_);
  sessions_.erase(&session);
  removed_.notify_all();
}

void SessionGroup::Discard(std::unique_ptr<Session> session, std::chrono::milliseconds wait) {
  const std::shared_future<void> discard =
      std::async(std::launch::async, [owned = std::move(session)]() mutable { owned.reset(); });
  if (discard.wait_for(wait) == std::future_status::ready) {
    return;
  }
  const std::lock_guard<std::mutex> lock(mutex_);
  discards_.remove_if([](const std::shared_future<void>& earlier) {
    return earlier.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  });
  discards_.push_back(discard);
}

void SessionGroup::Close() {
  std::unique_lock<std::mutex> lock(mutex_);
  is_closed_ = true;
  for (Session* session : sessions_) {
    session->Abandon();
  }
  removed_.wait(lock, [this] { return sessions_.empty() || is_listener_thread; });
}

bool SessionGroup::is_closed() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return is_closed_;
}

void SessionGroup::MarkListenerThread() { is_listener_thread = true; }

void SessionGroup::Warn(const std::string& message) const {
  if (on_warning_) {
    on_warning_(PlainText(message));
  }
}

WarningListener SessionGroup::LogOf(const SessionGroup* group) {
  return group == nullptr ? nullptr : group->on_warning_;
}

}  // namespace kvorum::client
