#include "client/entry_watch.h"

#include <utility>

#include "client/kvorum.h"

namespace kvorum::client {
namespace {

// MetadataWatcher does not signal a refusal, so Start polls for one.
constexpr std::chrono::milliseconds kRefusalPollInterval{20};

MetadataWatcherOptions WatchRange(const KvorumOptions& client, const v1::EntryRange& range) {
  MetadataWatcherOptions options;
  options.cluster_id = client.client.cluster_id;
  options.on_warning = client.on_warning;
  options.subscriber_id = "entry watch";
  options.filter.add_kinds("entry");
  *options.filter.add_entries() = range;
  return options;
}

// Controllers from before level 5 ignore the range of the request.
template <typename Record>
bool IsInRange(const Record& record, const v1::EntryRange& range) {
  return record.namespace_() == range.namespace_() &&
         (range.exact() ? record.key() == range.prefix()
                        : record.key().starts_with(range.prefix()));
}

}  // namespace

EntryWatch::EntryWatch(std::shared_ptr<Endpoints> endpoints, const KvorumOptions& options,
                       v1::EntryRange range, EntryListener listener)
    : range_(std::move(range)),
      listener_(std::move(listener)),
      watcher_(std::move(endpoints), WatchRange(options, range_), *this) {}

std::optional<CallError> EntryWatch::Start(std::chrono::milliseconds timeout) {
  if (std::optional<CallError> fault = FindTextFault(range_)) {
    return fault;
  }
  const TimePoint deadline = TimePoint::Steady::now() + timeout;
  watcher_.Start();
  std::unique_lock<std::mutex> lock(mutex_);
  while (!started_.wait_for(lock, kRefusalPollInterval, [this] { return has_started_; })) {
    const WatcherStatus status = watcher_.status();
    if (status.refusal.has_value()) {
      return status.refusal;
    }
    if (TimePoint::Steady::now() >= deadline) {
      return LocalError(grpc::StatusCode::UNAVAILABLE,
                        "cannot start the watch: " + status.last_error);
    }
  }
  return std::nullopt;
}

void EntryWatch::OnSnapshotBegin() {
  incoming_.clear();
  const std::lock_guard<std::mutex> lock(mutex_);
  has_started_ = true;
  started_.notify_all();
}

std::optional<ApplyError> EntryWatch::OnSnapshotRecords(const Records& records) {
  for (const v1::MetadataRecord& record : records) {
    if (const std::optional<EntryEvent> event = EventOf(record)) {
      incoming_[event->entry.key] = event->entry;
    }
  }
  return std::nullopt;
}

void EntryWatch::OnSnapshotEnd(const v1::Position& /*position*/) {
  const auto before = std::exchange(known_, std::exchange(incoming_, {}));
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

std::optional<ApplyError> EntryWatch::OnCommit(const CommittedRecords& commit) {
  for (const v1::MetadataRecord& record : commit.records) {
    if (const std::optional<EntryEvent> event = EventOf(record)) {
      if (event->type == EntryEvent::Type::kPut) {
        known_[event->entry.key] = event->entry;
      } else {
        known_.erase(event->entry.key);
      }
      listener_(*event);
    }
  }
  return std::nullopt;
}

std::optional<EntryEvent> EntryWatch::EventOf(const v1::MetadataRecord& record) const {
  if (const v1::EntryRecord& put = record.entry(); record.has_entry() && IsInRange(put, range_)) {
    return EntryEvent{EntryEvent::Type::kPut, {put.key(), put.value(), put.version()}};
  }
  if (record.has_remove_entry() && IsInRange(record.remove_entry(), range_)) {
    return EntryEvent{EntryEvent::Type::kDelete, {.key = record.remove_entry().key()}};
  }
  return std::nullopt;
}

}  // namespace kvorum::client
