#include "server/kafka/front/visibility_waits.h"

#include <algorithm>
#include <map>
#include <utility>

namespace kvorum::kafka {

bool VisibilityWaits::IsUnfenced(BrokerId broker) const {
  const Broker* registered = state_.image.brokers->Find(broker);
  return registered != nullptr && !registered->is_fenced;
}

void VisibilityWaits::ShortenIfConfirmed(Waiter& waiter) const {
  if (waiter.missing.empty()) {
    waiter.due = std::min(waiter.due, host_.now().now + kApplyTime);
  }
}

void VisibilityWaits::Await(Offset end, TimePoint deadline, std::function<void()> done) {
  std::map<BrokerId, Offset> confirmed = fetches_.ConfirmedEnds();
  std::erase_if(confirmed, [this](const auto& entry) { return !IsUnfenced(entry.first); });
  if (confirmed.empty()) {
    return done();
  }
  Waiter& waiter = waiters_.emplace_back(Waiter{
      .end = end, .due = std::min(deadline, host_.now().now + kMaxWait), .done = std::move(done)});
  for (const auto& [broker, offset] : confirmed) {
    if (offset < end) {
      waiter.missing.insert(broker);
    }
  }
  ShortenIfConfirmed(waiter);
}

void VisibilityWaits::OnFetch(ConnectionId connection, BrokerId broker) {
  const Offset confirmed = fetches_.ConfirmedEnd(connection);
  for (Waiter& waiter : waiters_) {
    if (confirmed >= waiter.end) {
      waiter.missing.erase(broker);
      ShortenIfConfirmed(waiter);
    }
  }
}

void VisibilityWaits::Poll() {
  const TimePoint now = host_.now().now;
  for (auto it = waiters_.begin(); it != waiters_.end();) {
    std::erase_if(it->missing, [this](BrokerId broker) { return !IsUnfenced(broker); });
    ShortenIfConfirmed(*it);
    // A former leader gets no more confirmations, and the creation is committed in any case.
    if (now >= it->due || !state_.is_leader()) {
      it->done();
      it = waiters_.erase(it);
    } else {
      ++it;
    }
  }
}

TimePoint VisibilityWaits::NextDeadline() const {
  TimePoint next = kNever;
  for (const Waiter& waiter : waiters_) {
    next = std::min(next, waiter.due);
  }
  return next;
}

}  // namespace kvorum::kafka
