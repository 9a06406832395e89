#include "server/publish/filtered_log.h"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/base/check.h"
#include "server/publish/encode_update.h"
#include "server/publish/filtered_tail.h"

namespace kvorum::publish {
namespace {

// Returns true if `record` can change which brokers host a topic or one of its partitions.
bool ChangesPlacement(const v1::MetadataRecord& record) {
  return record.has_topic() || record.has_remove_topic() || record.has_partition() ||
         !record.partition_change().replicas().empty();
}

// Answers questions about the topics at an earlier offset, from a later image and the records that
// follow that offset. It relies on two rules: a topic is never renamed, and its id is never reused.
class TopicHistory {
 public:
  // `is_complete` is true if every record from the first one added up to `image` will be added.
  TopicHistory(const MetadataImage& image, bool is_complete)
      : image_(image), is_complete_(is_complete) {}

  // Records must be added in log order.
  void Add(const v1::MetadataRecord& record, Offset offset) {
    const std::optional<Uuid> id = ChangesPlacement(record) ? TopicOf(record) : std::nullopt;
    if (!id.has_value()) {
      return;
    }
    last_placement_change_[*id] = offset;
    if (record.has_topic()) {
      names_[*id] = record.topic().name();
    } else if (record.has_remove_topic()) {
      names_[*id] = record.remove_topic().name();
      removals_[record.remove_topic().name()][offset] = *id;
    }
  }

  // Returns nullopt if the topic was deleted after the last added record.
  std::optional<std::string_view> NameOf(const Uuid& id) const {
    if (const Topic* topic = image_.topics().Find(id); topic != nullptr) {
      return *topic->name;
    }
    const auto found = names_.find(id);
    return found == names_.end() ? std::nullopt : std::optional<std::string_view>(found->second);
  }

  // Returns the topic that had `name` at `offset`, or nullopt if that is unknown.
  std::optional<Uuid> IdAt(std::string_view name, Offset offset) const {
    if (const auto removed = removals_.find(name); removed != removals_.end()) {
      if (const auto next = removed->second.lower_bound(offset); next != removed->second.end()) {
        return next->second;
      }
    }
    const Topic* topic = is_complete_ ? image_.topics().Find(name) : nullptr;
    return topic == nullptr ? std::nullopt : std::optional(topic->id);
  }

  // Returns the topic in the image if its replicas are known to be unchanged since before `offset`.
  const Topic* FindUnmovedSince(const Uuid& id, Offset offset) const {
    const auto change = last_placement_change_.find(id);
    const bool has_moved = change != last_placement_change_.end() && change->second >= offset;
    return is_complete_ && !has_moved ? image_.topics().Find(id) : nullptr;
  }

  const MetadataImage& image() const { return image_; }

 private:
  const MetadataImage& image_;
  bool is_complete_;
  std::map<Uuid, std::string> names_;
  std::map<std::string, std::map<Offset, Uuid>, std::less<>> removals_;  // by name
  std::map<Uuid, Offset> last_placement_change_;
};

// Returns whether the subscriber receives `record`, or nullopt if that cannot be determined.
std::optional<bool> Passes(const SubscriptionFilter& filter, const TopicHistory& history,
                           const v1::MetadataRecord& record, Offset offset) {
  // Even a record of an unwanted kind can move a topic into or out of a broker's scope.
  const bool can_move_scope =
      filter.is_by_host() && filter.WantsKindsOfTopics() && ChangesPlacement(record);
  if (!can_move_scope && !filter.WantsRecord(record)) {
    return false;
  }
  std::optional<Uuid> id = TopicOf(record);
  std::optional<std::string_view> name = ConfiguredTopicOf(record);
  if (id.has_value()) {
    name = history.NameOf(*id);
  } else if (name.has_value()) {
    id = history.IdAt(*name, offset);
  } else {
    return true;
  }
  const std::optional<bool> matches = filter.MatchesTopic(id, name);
  if (!matches.value_or(false) || !filter.is_by_host()) {
    return matches;
  }
  const Topic* topic = id.has_value() ? history.FindUnmovedSince(*id, offset) : nullptr;
  if (topic == nullptr) {
    return std::nullopt;
  }
  const std::optional<int32_t> index = PartitionOf(record);
  return index.has_value() ? filter.Hosts(ReplicasOf(topic, *index))
                           : filter.HasInScope(history.image(), topic);
}

struct DecodedBatch {
  Offset from;
  OffsetAndEpoch to;
  std::vector<v1::MetadataRecord> records;
};

// Returns the records of `batch` that pass, or nullopt if the scope of one is unknown.
std::optional<v1::Commit> FilterBatch(const SubscriptionFilter& filter, const TopicHistory& history,
                                      const DecodedBatch& batch) {
  v1::Commit commit;
  Offset offset = batch.from;
  for (const v1::MetadataRecord& record : batch.records) {
    const std::optional<bool> passes = Passes(filter, history, record, offset);
    if (!passes.has_value()) {
      return std::nullopt;
    }
    if (*passes) {
      *commit.add_records() = record;
      commit.add_offsets(offset.value());
    }
    ++offset;
  }
  return commit;
}

// Returns the rest of the entry of `ring` that `from` is inside of. An entry can span several
// batches, and each controller groups them differently. Only the last batch contributes records, so
// the rest differs from the whole entry only in its start offset.
TailEntryPtr RestOfEntry(const CommittedTail& ring, Offset from) {
  TailEntryPtr whole = ring.EntryAt(ring.start().offset);
  while (whole->to <= from) {
    whole = ring.EntryAt(whole->to);
  }
  auto rest = std::make_shared<TailEntry>(*whole);
  rest->from = from;
  for (EncodedUpdate& part : std::get<TailEntry::Parts>(rest->content)) {
    v1::SubscribeResponse message;
    KVORUM_CHECK(message.ParseFromString(*part.head), "malformed filtered commit at {}", from);
    message.mutable_updates(0)->mutable_commit()->set_from(from.value());
    part = EncodeUpdate(message.updates(0));
  }
  return rest;
}

}  // namespace

std::vector<TailEntryPtr> FilterLog(const SubscriptionFilter& filter, const CommittedTail& ring,
                                    std::span<const CommittedUpdate> batches,
                                    const MetadataImage& image, const PublisherConfig& config) {
  Offset from = batches.front().from;
  if (from >= ring.start().offset) {
    return {RestOfEntry(ring, from)};
  }
  const Offset image_end = image.provenance().end_offset;
  TopicHistory history(image, /*is_complete=*/batches.back().to >= image_end);
  std::vector<DecodedBatch> decoded;
  for (const CommittedUpdate& batch : batches) {
    if (batch.to > image_end) {
      break;
    }
    decoded.push_back({batch.from, {batch.to, batch.epoch}, DecodeCommitted(batch)});
    Offset offset = batch.from;
    for (const v1::MetadataRecord& record : decoded.back().records) {
      history.Add(record, offset);
      ++offset;
    }
  }
  std::vector<TailEntryPtr> entries;
  OffsetAndEpoch seen{from, Epoch(0)};
  const auto append = [&](v1::Commit commit) {
    entries.push_back(MakeFilteredEntry(std::move(commit), std::exchange(from, seen.offset),
                                        ToPosition(seen, config.generation),
                                        config.max_message_bytes));
  };
  for (const DecodedBatch& batch : decoded) {
    std::optional<v1::Commit> commit =
        batch.from < ring.start().offset ? FilterBatch(filter, history, batch) : std::nullopt;
    if (!commit.has_value()) {
      break;
    }
    seen = batch.to;
    if (!commit->records().empty()) {
      append(*std::move(commit));
    }
  }
  if (seen.offset != from) {
    append(v1::Commit());  // advances the position past batches without a matching record
  }
  return entries;
}

}  // namespace kvorum::publish
