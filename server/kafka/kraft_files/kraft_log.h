#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "server/base/ids.h"
#include "server/commands/kafka/history_guard.h"
#include "server/kafka/kraft_files/kraft_state.h"

namespace kvorum::kafka {

// The contents of one controller's metadata log.
struct KraftLog {
  OffsetAndEpoch end;  // exclusive
  int64_t last_append_time_ms = 0;
  std::vector<std::string> notes;     // on everything that was left out
  KraftState state;                   // empty if the records were not replayed
  KraftState proposal;                // the data in the snapshot at offset 0
  absl::Status proposal_status;       // Unimplemented if that data has an unknown record
  EpochSpans epochs;                  // of the snapshot and of the segments that were read
  std::deque<uint64_t> batch_hashes;  // of those segments; only at Depth::kHashes
};

// Reads the bytes of a snapshot and then those of the segments that follow it, in order. An error
// is final and names the file, the byte position and the offset. It is Unimplemented for an unknown
// record, and DataLoss otherwise. Pure; one thread.
class KraftLogReader {
 public:
  enum class Depth { kChecksums, kHashes, kRecords };

  explicit KraftLogReader(Depth depth) : depth_(depth) {}

  absl::Status ReadSnapshot(const std::string& file, OffsetAndEpoch id, std::string_view bytes);
  // Only the last segment may end in a partly written batch.
  absl::Status ReadSegment(const std::string& file, int64_t base_offset, std::string_view bytes,
                           bool is_last);
  // The same for a segment that is read in parts. `read` returns kWindowBytes from a position on,
  // or fewer at the end. They stay valid until its next call.
  static constexpr size_t kWindowBytes = size_t{32} << 20;  // KRaft's batches have at most 8 MiB
  using ReadWindow = std::function<absl::StatusOr<std::string_view>(size_t position)>;
  absl::Status ReadSegment(const std::string& file, int64_t base_offset, const ReadWindow& read,
                           bool is_last);
  // Call it once, last.
  KraftLog Finish();

 private:
  // Where a record is.
  struct Place {
    size_t file = 0;  // index into files_
    size_t byte = 0;  // of its batch
    int64_t offset = 0;
  };
  struct Transaction {
    Place begin;
    std::vector<std::pair<Place, KraftRecord>> records;
  };

  std::string TextOf(const Place& place) const;
  absl::Status Locate(const Place& place, const absl::Status& status) const;
  absl::Status Damage(const Place& place, const std::string& what) const;

  // Returns `fault`, with its place, unless the rest of the segment is a partly written batch.
  absl::Status SkipTornTail(const Place& place, const ReadWindow& read, const absl::Status& fault);
  void ExtendEpochs(int32_t epoch, int64_t start, int64_t end);
  // Drops the batches before the snapshot from the ancestry, unless they lead to the snapshot.
  void AnchorEpochs();
  absl::Status AddLogBatch(const Place& place, const BatchView& batch);
  // Replays the records from offset `first` on.
  absl::Status Replay(Place place, const BatchView& batch, int64_t first);
  absl::Status ReplayProposal(const Place& place, const BatchView& batch);
  absl::Status ReplayData(const Place& place, KraftRecord record);
  void DropTransaction(std::string_view why);

  const Depth depth_;
  std::vector<std::string> files_;
  KraftLog log_;
  bool has_log_batches_ = false;  // after the snapshot
  bool is_superseded_ = false;    // by a snapshot of a later epoch
  std::optional<Transaction> transaction_;
};

}  // namespace kvorum::kafka
