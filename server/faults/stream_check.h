#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "kvorum/v1/error.pb.h"
#include "kvorum/v1/stream.pb.h"
#include "server/faults/scorecard.h"

namespace kvorum::faults {

// Returns how long a stream must be silent before its subscriber can be sure that it is dead.
Duration SureSilence(const v1::Hello& hello);

// Compares a broker's applied offsets and resume positions with the messages that its streams
// delivered. A broker may always be behind, because a delivered message may not have arrived. Owned
// by BrokerCheck and guarded by FaultState::mutex.
class StreamCheck {
 public:
  static constexpr size_t kMaxEnds = 10'000;  // offsets below the oldest are not checked

  explicit StreamCheck(Scorecard& card) : card_(card) {}

  // Returns the number of the new stream. The next four methods are for the latest stream only.
  int64_t OnSubscribe(const v1::SubscribeRequest& request);
  void OnDelivered(const v1::MetadataUpdate& update);
  void OnSilenced();
  void OnBroken(v1::ErrorReason reason);
  // Called when the stream ends for any reason, including after OnBroken.
  void OnClosed();

  // Checks the applied_offset of a heartbeat or an acknowledgement.
  void OnApplied(int64_t offset);

  int64_t latest_stream() const { return stream_count_; }
  int64_t delivered() const { return delivered_; }
  bool is_open() const { return is_open_; }
  bool awaits_end_of_silence() const { return card_.awaits(Point::kSilence); }

 private:
  using EntryName = std::pair<std::string, std::string>;  // namespace and key

  // A position that the broker may have reached.
  struct End {
    uint64_t generation = 0;
    int32_t epoch = 0;
    uint64_t filter_id = 0;
    std::optional<size_t> entry_count;
  };
  // A commit or snapshot of which only the beginning was delivered.
  struct PartialMessage {
    Point point;
    int64_t end;
  };

  void CheckResume(const v1::SubscribeRequest& request);
  // Returns true if `offset` is a known end. Otherwise it fails the partial message's point if
  // `offset` is that message's end, or else `point`, unless `offset` predates all known ends. `did`
  // names the broker's action in the failure.
  bool CheckEnd(int64_t offset, Point point, const char* did);
  void BeginSnapshot();
  void EndSnapshot(const v1::Position& position);
  void OnCommit(const v1::Commit& commit);
  void NoteEntries(const google::protobuf::RepeatedPtrField<v1::MetadataRecord>& records);
  void Reach(const v1::Position& position);

  Scorecard& card_;
  int64_t stream_count_ = 0;
  bool is_open_ = false;
  v1::Hello hello_;

  std::map<int64_t, End> ends_;  // by offset
  std::optional<PartialMessage> partial_;
  int64_t delivered_ = 0;  // the last end
  int64_t applied_ = 0;    // the highest end that was reported
  int64_t awaited_ = 0;    // by kAcknowledges

  // The broker may have discarded its position, until it reports `snapshot_end_`.
  bool may_start_over_ = true;
  std::optional<int64_t> snapshot_end_;
  bool is_reset_ = false;  // this stream had a Reset
  bool was_ever_reset_ = false;

  // Entries are tracked only for a broker that reports its entry count.
  bool tells_entries_ = false;
  std::optional<std::set<EntryName>> entries_;  // at `entries_end_`; absent before a snapshot
  int64_t entries_end_ = 0;
  std::map<EntryName, bool> pending_entries_;  // since the last end: whether each exists
};

}  // namespace kvorum::faults
