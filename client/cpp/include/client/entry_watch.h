#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "client/metadata_watcher.h"

namespace kvorum::client {

struct KvorumOptions;

struct KeyValue {
  std::string key;
  std::string value;
  int64_t version = 0;

  friend bool operator==(const KeyValue&, const KeyValue&) = default;
};

struct EntryEvent {
  enum class Type { kPut, kDelete };

  Type type = Type::kPut;
  KeyValue entry;  // only the key is set for kDelete
};

using EntryListener = std::function<void(const EntryEvent&)>;

// Reports a put for each existing entry, then each change in commit order. If the stream cannot be
// resumed after an outage, it reports the difference to the current state. The listener runs on the
// watch's thread until the watch is destroyed, and must not destroy it. Created by Kvorum::Watch.
class EntryWatch : private MetadataListener {
 public:
  // `live` is false during an outage, and `last_error` says why. `refusal` is set if the watch has
  // ended, for example because it was denied.
  WatcherStatus status() const { return watcher_.status(); }

 private:
  friend class Kvorum;

  EntryWatch(std::shared_ptr<Endpoints> endpoints, const KvorumOptions& options,
             v1::EntryRange range, EntryListener listener);

  // Returns when the first snapshot has begun.
  std::optional<CallError> Start(std::chrono::milliseconds timeout);

  void OnReset(const v1::Reset& /*reset*/) override {}
  void OnSnapshotBegin() override;
  std::optional<ApplyError> OnSnapshotRecords(const Records& records) override;
  void OnSnapshotEnd(const v1::Position& position) override;
  std::optional<ApplyError> OnCommit(const CommittedRecords& commit) override;
  void OnBookmark(const v1::Bookmark& /*bookmark*/) override {}

  std::optional<EntryEvent> EventOf(const v1::MetadataRecord& record) const;

  const v1::EntryRange range_;
  const EntryListener listener_;
  // Used by the watcher's thread only.
  std::map<std::string, KeyValue> known_;
  std::map<std::string, KeyValue> incoming_;

  std::mutex mutex_;  // guards has_started_
  std::condition_variable started_;
  bool has_started_ = false;

  MetadataWatcher watcher_;  // last, because its thread uses the other members
};

}  // namespace kvorum::client
