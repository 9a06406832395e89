#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/metadata_watcher.h"
#include "client/stored_entry.h"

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

struct BatchEvent {
  EntryEvent::Type type = EntryEvent::Type::kPut;
  StoredEntry entry;  // for kDelete, only the key and the version of the deletion are set
};

// The changes of one commit, or of several consecutive ones. It is empty only if it reports
// progress or is a snapshot: a put for each entry, sorted by key, which replaces the reader's
// state.
struct EntryBatch {
  std::vector<BatchEvent> events;
  v1::Position position;  // a watch since this position continues after the batch
  bool is_snapshot = false;
  // No leader has confirmed this snapshot, so it can lack the writes of other clients.
  bool may_be_stale = false;
};

using BatchListener = std::function<void(const EntryBatch&)>;

struct WatchOptions {
  std::string prefix;
  bool exact = false;  // watches only the key that equals `prefix`
  // If absent, the watch begins with a snapshot, and takes another if it cannot resume. Otherwise
  // it reports only the changes after this position, and ends if they are no longer available.
  std::optional<v1::Position> since;
  // Called once if the watch ends after it has started. After GENERATION_MISMATCH,
  // POSITION_DISCARDED or POSITION_OUT_OF_RANGE, scan again and start a new watch. It may be null.
  std::function<void(const CallError&)> on_end;
  // Also reports empty batches, about once a second while other keys change. A cache that stores
  // their positions can resume although its own keys are rarely written.
  bool progress = false;
};

// Reports the changes of entries in commit order. Its callbacks run on the watch's thread until the
// watch is destroyed, and must not destroy it. Created by Kvorum.
class EntryWatch : private MetadataListener {
 public:
  // `live` is false during an outage, and `last_error` says why. `refusal` is set if the watch has
  // ended, for example because it was denied.
  WatcherStatus status() const { return watcher_.status(); }

 private:
  friend class Kvorum;

  // Returns a listener that passes on each event, but only the differences of a later snapshot.
  static BatchListener ReportEvents(EntryListener listener);

  EntryWatch(std::shared_ptr<Endpoints> endpoints, const KvorumOptions& client,
             WatchOptions options, BatchListener listener);

  // Returns when the first snapshot has begun, or a controller has accepted the position.
  std::optional<CallError> Start(std::chrono::milliseconds timeout);
  MetadataWatcherOptions MakeStreamOptions(const KvorumOptions& client);
  void MarkStarted();
  void OnRefusal(const CallError& error);

  void OnReset(const v1::Reset& /*reset*/) override {}
  void OnSnapshotBegin() override;
  std::optional<ApplyError> OnSnapshotRecords(const Records& records) override;
  void OnSnapshotEnd(const v1::Position& position) override;
  std::optional<ApplyError> OnCommit(const CommittedRecords& commit) override;
  void OnBookmark(const v1::Bookmark& /*bookmark*/) override {}

  void AddEvent(const v1::MetadataRecord& record, int64_t offset, EntryBatch& batch) const;

  const WatchOptions options_;
  const v1::EntryRange range_;
  const BatchListener listener_;
  EntryBatch snapshot_;  // while it arrives; used by the watcher's thread only

  std::mutex mutex_;  // guards the next three
  std::condition_variable started_;
  bool has_started_ = false;
  std::optional<CallError> early_refusal_;  // arrived before the start

  MetadataWatcher watcher_;  // last, because its thread uses the other members
};

}  // namespace kvorum::client
