#pragma once

#include <deque>
#include <map>
#include <optional>

#include "server/kafka/front/ports.h"

namespace kvorum::kafka {

// Limits the batches and snapshot parts in transit. Without it, hundreds of brokers would share the
// bandwidth until all their requests time out, and none would advance. Owned by FetchServer.
class SendWindow {
 public:
  static constexpr size_t kMaxBytes = size_t{16} << 20;
  static constexpr size_t kSmallBytes = size_t{16} << 10;  // such a response never waits
  // A response counts for at most this long, so that slow brokers cannot keep the window full.
  static constexpr Duration kMaxTransit = std::chrono::milliseconds(500);

  // Returns false if the connection must wait. It then keeps its place, also across requests.
  bool TrySend(ConnectionId connection, size_t bytes, TimePoint now);
  // Ends the transit of the connection's response, because its next request has arrived.
  void OnReceived(ConnectionId connection);
  void OnClosed(ConnectionId connection);

  // Returns the connection that has waited longest, if it can send now.
  std::optional<ConnectionId> TakeNext(TimePoint now);
  TimePoint NextDeadline() const {
    return waiting_.empty() || transits_.empty() ? kNever : transits_.front().until;
  }

 private:
  struct Transit {
    ConnectionId connection = 0;
    size_t bytes = 0;
    TimePoint until;
  };

  void Dequeue(ConnectionId connection);

  std::deque<Transit> transits_;  // oldest first
  size_t bytes_ = 0;
  std::map<ConnectionId, uint64_t> places_;
  std::map<uint64_t, ConnectionId> waiting_;  // by place
  uint64_t last_place_ = 0;
};

}  // namespace kvorum::kafka
