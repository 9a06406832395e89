#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/front/ports.h"

namespace kvorum::kafka {

// Encodes snapshots for brokers and keeps them while they are downloaded. Owned by FetchServer.
class SnapshotCache {
 public:
  static constexpr size_t kMaxSnapshots = 2;
  static constexpr Duration kKeptAfterUse = std::chrono::minutes(1);
  // A snapshot that was used more recently is not replaced, so that downloads finish.
  static constexpr Duration kInUse = std::chrono::seconds(1);

  // `on_ready` is called when a snapshot has been encoded.
  SnapshotCache(Backend& backend, Host& host, std::function<void()> on_ready)
      : backend_(backend), host_(host), on_ready_(std::move(on_ready)) {}

  // TLS handshakes can finish in another order than that of their connections.
  void OnConnected(ConnectionId connection) {
    newest_connection_ = std::max(newest_connection_, connection);
  }

  // Returns the id of a snapshot that is ahead of `position` and was taken after `connection` was
  // opened, because a starting broker sets aside every log that its first image lacks. If there is
  // none, starts to take one and returns nullopt.
  std::optional<OffsetAndEpoch> Offer(ConnectionId connection, OffsetAndEpoch position);
  // Returns null if the snapshot is not kept. The result is valid until the next call.
  const std::string* Find(OffsetAndEpoch id);

  void Expire();
  TimePoint NextDeadline() const;

 private:
  struct Snapshot {
    OffsetAndEpoch id;
    ConnectionId newest_connection = 0;  // when it was taken
    TimePoint last_use;
    std::string bytes;
  };

  bool MakeRoom();
  void Take(const ImagePtr& image, ConnectionId newest_connection);

  Backend& backend_;
  Host& host_;
  const std::function<void()> on_ready_;
  ConnectionId newest_connection_ = 0;
  std::vector<Snapshot> snapshots_;  // oldest first
  bool is_taking_ = false;
};

}  // namespace kvorum::kafka
