#include "server/publish/filtered_tail.h"

#include <utility>

#include "server/base/check.h"
#include "server/base/mutants.h"
#include "server/metadata/record_codec.h"
#include "server/publish/encode_update.h"

namespace kvorum::publish {

std::vector<v1::MetadataRecord> DecodeCommitted(const CommittedUpdate& update) {
  if (update.payload == nullptr) {
    return {};
  }
  auto records = DecodeRecords(*update.payload);
  KVORUM_CHECK(records.ok(), "committed batch at {}: {}", update.from, records.status().ToString());
  return *std::move(records);
}

TailEntryPtr MakeFilteredEntry(v1::Commit commit, Offset from, const v1::Position& to,
                               size_t max_message_bytes) {
  commit.set_from(from.value());
  *commit.mutable_to() = to;
  auto entry = std::make_shared<TailEntry>();
  entry->from = from;
  entry->to = Offset(to.offset());
  entry->epoch = Epoch(to.epoch());
  if (!commit.records().empty() || !commit.left_scope().empty()) {
    entry->match = entry->to - 1;
  }
  entry->content = EncodeFilteredCommit(std::move(commit), max_message_bytes);
  for (const EncodedUpdate& part : entry->parts()) {
    entry->bytes += part.bytes();
  }
  return entry;
}

FilteredTail::FilteredTail(std::shared_ptr<const SubscriptionFilter> filter, OffsetAndEpoch start,
                           const Limits& limits)
    : filter_(std::move(filter)), limits_(limits), tail_(limits.max_bytes) {
  ResetTo(start);
}

void FilteredTail::ResetTo(OffsetAndEpoch position) { tail_.ResetTo(position); }

FilteredTail::Move FilteredTail::MoveOf(const CommitInContext& commit,
                                        const TouchedTopics::Change& topic) const {
  return {filter_->HasInScope(commit.before, topic.before),
          filter_->HasInScope(commit.after, topic.after)};
}

void FilteredTail::AddIfWanted(const v1::MetadataRecord& record, Offset offset,
                               v1::Commit& out) const {
  if (filter_->WantsRecord(record)) {
    *out.add_records() = record;
    out.add_offsets(offset.value());
  }
}

void FilteredTail::AddWholeTopic(const CommitInContext& commit, const Topic& topic,
                                 v1::Commit& entered) const {
  const Offset last = commit.update.to - 1;
  v1::MetadataRecord record;
  *record.mutable_topic() = topic.ToRecord();
  AddIfWanted(record, last, entered);
  const auto& configs = commit.after.configs().configs;
  const ConfigKey first{v1::CONFIG_RESOURCE_TYPE_TOPIC, *topic.name, {}};
  for (auto at = configs.lower_bound(first);
       at != configs.end() && at->key.type == first.type && at->key.resource == first.resource;
       ++at) {
    *record.mutable_config() = *at->value;
    AddIfWanted(record, last, entered);
  }
}

void FilteredTail::TellTopicMoves(const CommitInContext& commit, v1::Commit& left,
                                  v1::Commit& entered) const {
  for (const auto& [id, topic] : commit.touched.topics()) {
    // A topic moves only with a replica; its removal says all.
    const Move move =
        topic.moved.empty() || topic.after == nullptr ? Move() : MoveOf(commit, topic);
    if (move.before == move.after) {
      continue;
    }
    KVORUM_MUTANT(ScopeLeftUntold, if (!move.after) continue);
    if (move.after) {
      AddWholeTopic(commit, *topic.after, entered);
    } else if (filter_->WantsKindsOfTopics()) {
      v1::LeftScope& scope = *left.add_left_scope();
      scope.set_topic_id(id.ToBytes());
      scope.set_topic_name(*topic.after->name);
    }
  }
}

void FilteredTail::TellPartitionMoves(const CommitInContext& commit, v1::Commit& left,
                                      v1::Commit& entered) const {
  for (const auto& [id, topic] : commit.touched.topics()) {
    if (topic.moved.empty() || !filter_->HasInScope(commit.after, topic.after)) {
      continue;  // a topic that leaves takes its partitions along
    }
    for (const auto& [index, replicas] : topic.moved) {
      const Move move{filter_->Hosts(replicas.before), filter_->Hosts(replicas.after)};
      if (move.before == move.after) {
        continue;
      }
      KVORUM_MUTANT(ScopeEnteredUntold, if (move.after) continue);
      if (move.after) {
        v1::MetadataRecord record;
        topic.after->partitions.Find(index)->ToRecord(id, index, *record.mutable_partition());
        AddIfWanted(record, commit.update.to - 1, entered);
      } else if (filter_->WantsKind("partition")) {
        v1::LeftScope& scope = *left.add_left_scope();
        scope.set_topic_id(id.ToBytes());
        scope.set_partition_index(index);
      }
    }
  }
}

bool FilteredTail::IsInScope(const CommitInContext& commit, size_t index) const {
  KVORUM_MUTANT(ConfigsUnscoped, if (commit.records[index].has_config()) return true);
  const auto& [topic, is_partition, replicas] = commit.touched.OfRecord(index);
  if (topic == nullptr) {
    return true;
  }
  if (is_partition) {
    // What came in by host is told whole already; what the commit itself made comes as it is.
    return filter_->Hosts(replicas.after) && filter_->WantsTopic(*topic->after) &&
           (!filter_->is_by_host() || filter_->Hosts(replicas.before));
  }
  const Move move = MoveOf(commit, *topic);
  if (!filter_->is_by_host()) {
    return move.before || move.after;
  }
  // What came in is told whole, and what left by LeftScope, unless the topic is there no more.
  return move.before && (move.after || topic->after == nullptr);
}

void FilteredTail::OnCommit(const CommitInContext& commit, const Candidates& candidates) {
  v1::Commit out;
  v1::Commit entered;
  if (filter_->is_by_host()) {
    TellTopicMoves(commit, out, entered);
    TellPartitionMoves(commit, out, entered);
  }
  const size_t count = candidates.is_all ? commit.records.size() : candidates.indexes.size();
  for (size_t n = 0; n < count; ++n) {
    const size_t i = candidates.is_all ? n : candidates.indexes[n];
    if (IsInScope(commit, i)) {
      AddIfWanted(commit.records[i], commit.update.from + static_cast<int64_t>(i), out);
    }
  }
  // Last: a topic may have taken the name of one that the same commit removed.
  out.mutable_records()->MergeFrom(entered.records());
  out.mutable_offsets()->MergeFrom(entered.offsets());
  if (!out.records().empty() || !out.left_scope().empty()) {
    AppendEntry(std::move(out), {commit.update.to, commit.update.epoch});
  }
}

void FilteredTail::Flush(OffsetAndEpoch end) {
  KVORUM_MUTANT(FilteredStandsStill, return;);
  if (end != tail_.end()) {
    AppendEntry(v1::Commit(), end);
  }
}

void FilteredTail::AppendEntry(v1::Commit commit, OffsetAndEpoch end) {
  tail_.Append(MakeFilteredEntry(std::move(commit), tail_.end().offset,
                                 ToPosition(end, limits_.generation), limits_.max_message_bytes));
}

}  // namespace kvorum::publish
