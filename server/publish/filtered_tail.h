#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "kvorum/v1/stream.pb.h"
#include "server/base/ids.h"
#include "server/metadata/metadata_image.h"
#include "server/publish/committed_tail.h"
#include "server/publish/committed_update.h"
#include "server/publish/filter_index.h"
#include "server/publish/subscription_filter.h"
#include "server/publish/touched_topics.h"

namespace kvorum::publish {

// A committed batch with the metadata before and after it. Borrowed for a call.
struct CommitInContext {
  const CommittedUpdate& update;
  const std::vector<v1::MetadataRecord>& records;  // none for a control batch
  const TouchedTopics& touched;
  const MetadataImage& before;
  const MetadataImage& after;
};

// Returns the records of a committed batch, or none for a control batch.
std::vector<v1::MetadataRecord> DecodeCommitted(const CommittedUpdate& update);

// Encodes the records and scope changes in `commit` as the entry for the offsets [from, to).
TailEntryPtr MakeFilteredEntry(v1::Commit commit, Offset from, const v1::Position& to,
                               size_t max_message_bytes);

// The newest commits as all subscribers with one filter see them: encoded once, as they arrive,
// since only then are the images before and after at hand. What is left out is covered by the next
// entry, so that entries are contiguous and positions advance. Owned by FilteredTails; publish loop
// only.
class FilteredTail {
 public:
  struct Limits {
    uint64_t generation = 0;
    size_t max_bytes = 0;
    size_t max_message_bytes = 0;
  };

  // Begins at `start`.
  FilteredTail(std::shared_ptr<const SubscriptionFilter> filter, OffsetAndEpoch start,
               const Limits& limits);

  // May be omitted for a commit without candidates.
  void OnCommit(const CommitInContext& commit, const Candidates& candidates);
  // Ends a run of commits at `end`. Those that were left out since the last entry become an empty
  // one.
  void Flush(OffsetAndEpoch end);
  void TrimTo(size_t bytes) { tail_.TrimTo(bytes); }
  void TrimEmpty(size_t kept) { tail_.TrimEmpty(kept); }
  // A snapshot took the node past the end.
  void ResetTo(OffsetAndEpoch position);

  const CommittedTail& tail() const { return tail_; }
  const std::shared_ptr<const SubscriptionFilter>& filter() const { return filter_; }

 private:
  // Whether a thing that a commit touches was in the scope before it, and is in it after.
  struct Move {
    bool before = false;
    bool after = false;
  };

  Move MoveOf(const CommitInContext& commit, const TouchedTopics::Change& topic) const;
  // What enters the scope appears whole in `entered`, what leaves it is told in `left`. By host
  // only: other scopes do not move.
  void TellTopicMoves(const CommitInContext& commit, v1::Commit& left, v1::Commit& entered) const;
  void TellPartitionMoves(const CommitInContext& commit, v1::Commit& left,
                          v1::Commit& entered) const;
  void AddWholeTopic(const CommitInContext& commit, const Topic& topic, v1::Commit& entered) const;
  void AddIfWanted(const v1::MetadataRecord& record, Offset offset, v1::Commit& out) const;
  // Whether the commit's record number `index` is told as it is, if its kind is wanted.
  bool IsInScope(const CommitInContext& commit, size_t index) const;
  void AppendEntry(v1::Commit commit, OffsetAndEpoch end);

  std::shared_ptr<const SubscriptionFilter> filter_;
  Limits limits_;
  CommittedTail tail_;
};

}  // namespace kvorum::publish
