#include "server/kafka/front/send_window.h"

#include <algorithm>

namespace kvorum::kafka {

bool SendWindow::TrySend(ConnectionId connection, size_t bytes, TimePoint now) {
  if (bytes <= kSmallBytes) {
    return true;
  }
  if (bytes_ >= kMaxBytes) {
    waiting_.emplace(places_.try_emplace(connection, ++last_place_).first->second, connection);
    return false;
  }
  Dequeue(connection);
  transits_.push_back({connection, bytes, now + kMaxTransit});
  bytes_ += bytes;
  return true;
}

void SendWindow::OnReceived(ConnectionId connection) {
  if (const auto transit = std::ranges::find(transits_, connection, &Transit::connection);
      transit != transits_.end()) {
    bytes_ -= transit->bytes;
    transits_.erase(transit);
  }
}

void SendWindow::OnClosed(ConnectionId connection) {
  OnReceived(connection);
  Dequeue(connection);
}

void SendWindow::Dequeue(ConnectionId connection) {
  if (const auto place = places_.extract(connection)) {
    waiting_.erase(place.mapped());
  }
}

std::optional<ConnectionId> SendWindow::TakeNext(TimePoint now) {
  while (!transits_.empty() && transits_.front().until <= now) {
    OnReceived(transits_.front().connection);
  }
  if (waiting_.empty() || bytes_ >= kMaxBytes) {
    return std::nullopt;
  }
  return waiting_.extract(waiting_.begin()).mapped();
}

}  // namespace kvorum::kafka
