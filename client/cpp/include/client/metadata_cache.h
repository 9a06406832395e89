#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cached_settings.h"
#include "client/cached_things.h"
#include "client/metadata_changes.h"
#include "client/stream_assembler.h"
#include "kvorum/v1/record.pb.h"

namespace kvorum::client {

// The metadata at one position. Immutable.
struct MetadataSnapshot {
  v1::Position position;
  std::map<int32_t, CachedBroker> brokers;
  std::map<std::string, std::shared_ptr<const CachedTopic>> topics;   // by name
  std::map<std::string, std::shared_ptr<const CachedEntry>> entries;  // of the default namespace
  // The others, by namespace and key.
  std::map<std::pair<std::string, std::string>, std::shared_ptr<const CachedEntry>>
      namespace_entries;
  std::shared_ptr<const CachedSettings> settings = std::make_shared<const CachedSettings>();
  // Of everything above but the position: equal where the contents are equal, in any process.
  uint64_t digest = 0;
};

// A broker's local copy of the metadata, fed by a MetadataWatcher as its listener. Owned by the
// application. Thread-safe. A record that it does not know, or that does not fit what it has, is
// refused, and then the watcher stops: a copy that guesses is worse than none. So a filter that has
// partitions has to have topics too.
class MetadataCache : public MetadataListener {
 public:
  MetadataCache();
  ~MetadataCache() override;

  // The state after the last commit. Commits cost what they change; the first call after a commit
  // copies the maps (topics and entries by pointer). After an error: the last one taken before.
  std::shared_ptr<const MetadataSnapshot> Snapshot() const;

  // Calls `listener` after each snapshot, and after each commit that changed something of the
  // cache: in order, on the watcher's thread, with no lock held, so that it may call the cache.
  // What it looks up there has at least the change. Add all before the watcher starts.
  using ChangeListener = std::function<void(const MetadataChanges&)>;
  void AddListener(ChangeListener listener);

  // Waits until the cache has everything below `position`: with a write's position, to read what
  // was written. False when that takes too long. Not on the watcher's thread.
  bool AwaitPosition(const v1::Position& position, std::chrono::milliseconds timeout) const;

  v1::Position position() const;
  uint64_t digest() const;
  // What it was when the cache had all below `position` and nothing else. Absent: it is not there
  // yet, or that was more than 4,096 commits ago.
  std::optional<uint64_t> DigestAt(const v1::Position& position) const;
  // Why the cache stopped; empty while it works.
  std::string error() const;

  void OnReset(const v1::Reset& reset) override;
  void OnSnapshotBegin() override;
  std::optional<ApplyError> OnSnapshotRecords(const Records& records) override;
  void OnSnapshotEnd(const v1::Position& position) override;
  std::optional<ApplyError> OnCommit(const CommittedRecords& commit) override;
  void OnBookmark(const v1::Bookmark& bookmark) override;

 private:
  class State;

  std::optional<ApplyError> Refuse(ApplyError error);
  std::optional<ApplyError> Apply(const CommittedRecords& commit, MetadataChanges& changes);
  void Tell(const MetadataChanges& changes) const;
  // The cache has all below it. With the lock held.
  void MoveTo(const v1::Position& position);

  std::vector<ChangeListener> listeners_;  // set before the watcher starts
  mutable std::mutex mutex_;               // guards all below
  mutable std::condition_variable position_changed_;
  std::unique_ptr<State> state_;
  std::unique_ptr<State> incoming_;  // a snapshot on its way in
  v1::Position position_;
  std::deque<std::pair<int64_t, uint64_t>> digests_;  // from each offset on; the newest last
  std::string error_;
  mutable std::shared_ptr<const MetadataSnapshot> snapshot_;  // never null
  mutable bool snapshot_is_stale_ = false;
};

}  // namespace kvorum::client
