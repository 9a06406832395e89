#pragma once

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include "client/metadata_watcher.h"
#include "kvorum/v1/broker.pb.h"
#include "server/base/check.h"

namespace kvorum::bench {

// A subscriber that decodes its updates and keeps only its position. Thread-safe.
class StreamProbe : private client::MetadataListener {
 public:
  StreamProbe(std::shared_ptr<client::Endpoints> endpoints, client::MetadataWatcherOptions options,
              const v1::BrokerInfo* broker = nullptr)
      : watcher_(std::move(endpoints), std::move(options), *this) {
    if (broker != nullptr) {
      watcher_.SetBroker(broker->broker_id(), broker->broker_epoch());
    }
    watcher_.Start();
  }

  // Blocks until all records below `offset` have been received.
  void Await(int64_t offset) {
    std::unique_lock<std::mutex> lock(mutex_);
    KVORUM_CHECK(moved_.wait_for(lock, std::chrono::minutes(2), [&] { return offset_ >= offset; }),
                 "a subscriber stays at {} of {}", offset_, offset);
  }

 private:
  void OnReset(const v1::Reset&) override {}
  void OnSnapshotBegin() override {}
  std::optional<client::ApplyError> OnSnapshotRecords(const client::Records&) override {
    return std::nullopt;
  }
  void OnSnapshotEnd(const v1::Position& position) override { Reach(position); }
  std::optional<client::ApplyError> OnCommit(const client::CommittedRecords& commit) override {
    Reach(commit.to);
    return std::nullopt;
  }
  void OnBookmark(const v1::Bookmark& bookmark) override { Reach(bookmark.position()); }

  void Reach(const v1::Position& position) {
    const std::lock_guard<std::mutex> lock(mutex_);
    offset_ = std::max(offset_, position.offset());
    moved_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable moved_;
  int64_t offset_ = 0;
  client::MetadataWatcher watcher_;  // last: its thread uses the others
};

}  // namespace kvorum::bench
