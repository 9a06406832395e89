#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/kafka/front/ports.h"

namespace kvorum::kafka {

// Encodes snapshots for brokers and keeps them while they are downloaded. Owned by FetchServer.
class SnapshotCache {
 public:
  // At this limit, the snapshot with the fewest downloads gives way to a new one.
  static constexpr size_t kMaxSnapshots = 8;
  // A download that pauses for longer is abandoned.
  static constexpr Duration kMaxPause = std::chrono::minutes(1);
  // With several snapshots in use, the next one waits this long for each, and so serves more
  // brokers.
  static constexpr Duration kBackoff = std::chrono::seconds(1);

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
  std::optional<OffsetAndEpoch> Offer(ConnectionId connection, BrokerId broker,
                                      OffsetAndEpoch position);
  // Returns null if the snapshot is not kept.
  std::shared_ptr<const std::string> Find(OffsetAndEpoch id, BrokerId broker);
  // Ends the broker's downloads of the snapshots up to `offset`.
  void OnReached(BrokerId broker, Offset offset);

  void Expire();
  TimePoint NextDeadline() const;

 private:
  static constexpr size_t kMaxReaders = 10'000;
  static constexpr Duration kKeptUnused = std::chrono::seconds(5);

  struct Snapshot {
    OffsetAndEpoch id;
    ConnectionId newest_connection = 0;  // when it was taken
    TimePoint last_use;
    std::shared_ptr<const std::string> bytes;
    std::set<BrokerId> readers = {};
  };

  // Returns the time at which the snapshot is dropped, unless it is used again.
  static TimePoint ExpiryOf(const Snapshot& snapshot);
  bool MakeRoom();
  void Take(const ImagePtr& image, ConnectionId newest_connection);

  Backend& backend_;
  Host& host_;
  const std::function<void()> on_ready_;
  ConnectionId newest_connection_ = 0;
  std::vector<Snapshot> snapshots_;  // oldest first
  TimePoint last_taken_{};
  bool is_taking_ = false;
};

}  // namespace kvorum::kafka
