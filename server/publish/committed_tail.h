#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "server/base/ids.h"
#include "server/publish/committed_update.h"
#include "server/publish/encode_update.h"

namespace kvorum::publish {

// One committed batch for the stream: shared by the ring and every cursor that is in it. Publish
// loop only.
struct TailEntry {
  // The memory of an entry without its records. It dominates in a ring of small commits.
  static constexpr size_t kOverheadBytes = 224;

  // A batch that no subscriber has read yet.
  struct Unencoded {
    SharedBytes payload;
    uint64_t generation = 0;
    size_t max_bytes = 0;
  };
  using Parts = std::vector<EncodedUpdate>;

  // Encodes the batch on the first call, so that a controller without subscribers never does.
  const Parts& parts() const;

  Offset from;
  Offset to;
  Epoch epoch;
  // In the ring of a filter, an offset of the batch that matched. Absent if the entry is empty.
  std::optional<Offset> match;
  mutable std::variant<Parts, Unencoded> content;
  size_t bytes = kOverheadBytes;  // plus the size of the initial content
};
using TailEntryPtr = std::shared_ptr<const TailEntry>;

TailEntryPtr MakeTailEntry(const CommittedUpdate& update, uint64_t generation, size_t max_bytes);

// Bounded ring of the newest committed batches, encoded once. Contiguous offsets. Owned by
// CommittedState, or by the FilteredTail of a filter; publish loop only.
class CommittedTail {
 public:
  explicit CommittedTail(size_t max_bytes) : max_bytes_(max_bytes) {}

  // REQUIRES: entry->from == end().offset, unless the ring has never held anything.
  void Append(TailEntryPtr entry);

  // A snapshot took the node past the end: nothing before `at` is here.
  void ResetTo(OffsetAndEpoch at);

  // Drops the oldest entries, and if necessary all, until at most `limit` bytes remain.
  void TrimTo(size_t limit);
  // Drops the oldest entries while they have no match and more than `kept` remain.
  void TrimEmpty(size_t kept);
  // Returns the match of the first entry at or after `offset` that has one.
  std::optional<Offset> FirstMatchFrom(Offset offset) const;
  // Returns true if a reader at `offset` can catch up from this ring with at most `limit` bytes.
  bool IsWithin(Offset offset, size_t limit) const;

  enum class Place { kFound, kBelow, kAbove, kDiverged };
  // Where a reader that has everything below `at` stands: kFound if `at` is the start of an entry
  // or the end; kDiverged if the ring covers `at` but knows no such boundary of that epoch.
  Place Locate(OffsetAndEpoch at) const;

  // The entry that begins at `offset`; null at the end. REQUIRES: Locate found the offset.
  TailEntryPtr EntryAt(Offset offset) const;

  bool empty() const { return entries_.empty(); }
  OffsetAndEpoch start() const { return start_; }
  OffsetAndEpoch end() const { return end_; }
  size_t bytes() const { return bytes_; }

 private:
  void DropOldest();

  size_t max_bytes_;
  size_t bytes_ = 0;
  OffsetAndEpoch start_;  // epoch: of the record below the first entry; -1 if not known
  OffsetAndEpoch end_;
  std::deque<TailEntryPtr> entries_;
};

}  // namespace kvorum::publish
