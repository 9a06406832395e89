#include "client/entry_watch.h"

#include <algorithm>
#include <map>
#include <utility>

#include "client/kvorum.h"

namespace kvorum::client {
namespace {

// A stream that resumes does not call its listener when it opens, so Start polls for that.
constexpr std::chrono::milliseconds kStartPollInterval{2};

v1::EntryRange WatchedRange(const std::string& name_space, const WatchOptions& options) {
  v1::EntryRange range;
  range.set_namespace_(name_space);
  range.set_prefix(options.prefix);
  range.set_exact(options.exact);
  return range;
}

// Converts batches into the events of an EntryListener. Used by the thread of one watch.
class EventReporter {
 public:
  explicit EventReporter(EntryListener listener) : listener_(std::move(listener)) {}

  void operator()(const EntryBatch& batch) {
    if (batch.is_snapshot) {
      Replace(batch);
      return;
    }
    for (const auto& [type, entry] : batch.events) {
      if (type == EntryEvent::Type::kPut) {
        listener_({type, known_[entry.key] = {entry.key, entry.value, entry.version}});
      } else {
        known_.erase(entry.key);
        listener_({type, {.key = entry.key}});
      }
    }
  }

 private:
  void Replace(const EntryBatch& snapshot) {
    const std::map<std::string, KeyValue> before = std::exchange(known_, {});
    for (const auto& [type, entry] : snapshot.events) {
      known_[entry.key] = {entry.key, entry.value, entry.version};
    }
    for (const auto& [key, entry] : before) {
      if (!known_.contains(key)) {
        listener_({EntryEvent::Type::kDelete, {.key = key}});
      }
    }
    for (const auto& [key, entry] : known_) {
      if (const auto old = before.find(key); old == before.end() || old->second != entry) {
        listener_({EntryEvent::Type::kPut, entry});
      }
    }
  }

  EntryListener listener_;
  std::map<std::string, KeyValue> known_;
};

}  // namespace

BatchListener EntryWatch::ReportEvents(EntryListener listener) {
  return EventReporter(std::move(listener));
}

EntryWatch::EntryWatch(std::shared_ptr<Endpoints> endpoints, const KvorumOptions& client,
                       WatchOptions options, BatchListener listener)
    : options_(std::move(options)),
      range_(WatchedRange(client.name_space, options_)),
      listener_(std::move(listener)),
      watcher_(std::move(endpoints), MakeStreamOptions(client), *this) {}

MetadataWatcherOptions EntryWatch::MakeStreamOptions(const KvorumOptions& client) {
  MetadataWatcherOptions stream;
  stream.cluster_id = client.client.cluster_id;
  stream.subscriber_id = "entry watch";
  stream.resume_from = options_.since;
  stream.filter.add_kinds("entry");
  *stream.filter.add_entries() = range_;
  stream.on_warning = client.on_warning;
  stream.skips_empty_commits = true;
  stream.changes_only = options_.since.has_value();
  stream.on_refusal = [this](const CallError& error) { OnRefusal(error); };
  return stream;
}

std::optional<CallError> EntryWatch::Start(std::chrono::milliseconds timeout) {
  if (std::optional<CallError> fault = FindTextFault(range_)) {
    return fault;
  }
  const TimePoint deadline = TimePoint::Steady::now() + timeout;
  watcher_.Start();
  std::unique_lock<std::mutex> lock(mutex_);
  while (!started_.wait_for(lock, kStartPollInterval,
                            [this] { return has_started_ || early_refusal_.has_value(); })) {
    const WatcherStatus status = watcher_.status();
    has_started_ = status.live;
    if (!has_started_ && TimePoint::Steady::now() >= deadline) {
      return LocalError(grpc::StatusCode::UNAVAILABLE,
                        "cannot start the watch: " + status.last_error);
    }
  }
  return early_refusal_;
}

void EntryWatch::OnRefusal(const CallError& error) {
  std::unique_lock<std::mutex> lock(mutex_);
  if (!has_started_) {
    early_refusal_ = error;
    started_.notify_all();
  } else if (options_.on_end) {
    lock.unlock();
    options_.on_end(error);
  }
}

// Called before the listener, which may wait for the thread that starts the watch.
void EntryWatch::MarkStarted() {
  const std::lock_guard<std::mutex> lock(mutex_);
  has_started_ = true;
  started_.notify_all();
}

void EntryWatch::OnSnapshotBegin() {
  snapshot_ = {.is_snapshot = true};
  MarkStarted();
}

std::optional<ApplyError> EntryWatch::OnSnapshotRecords(const Records& records) {
  for (const v1::MetadataRecord& record : records) {
    AddEvent(record, /*offset=*/0, snapshot_);
  }
  return std::nullopt;
}

void EntryWatch::OnSnapshotEnd(const v1::Position& position) {
  snapshot_.position = position;
  snapshot_.may_be_stale = watcher_.status().began_unconfirmed;
  std::sort(snapshot_.events.begin(), snapshot_.events.end(),
            [](const BatchEvent& a, const BatchEvent& b) { return a.entry.key < b.entry.key; });
  listener_(std::exchange(snapshot_, {}));
}

std::optional<ApplyError> EntryWatch::OnCommit(const CommittedRecords& commit) {
  EntryBatch batch{.position = commit.to};
  for (int i = 0; i < commit.records.size(); ++i) {
    AddEvent(commit.records[i], commit.OffsetOf(i), batch);
  }
  if (!batch.events.empty() || options_.progress) {
    MarkStarted();
    listener_(batch);
  }
  return std::nullopt;
}

void EntryWatch::AddEvent(const v1::MetadataRecord& record, int64_t offset,
                          EntryBatch& batch) const {
  if (record.has_entry()) {
    batch.events.push_back({EntryEvent::Type::kPut, StoredEntryOf(record.entry())});
  } else if (record.has_remove_entry()) {
    batch.events.push_back(
        {EntryEvent::Type::kDelete, {.key = record.remove_entry().key(), .version = offset}});
  }
}

}  // namespace kvorum::client
