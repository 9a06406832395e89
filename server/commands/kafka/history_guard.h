#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/kafka.pb.h"
#include "server/commands/common/command.h"
#include "server/metadata/kafka/kafka_image.h"

// A running Kafka broker deletes every topic that its next snapshot lacks, so it must never receive
// a history that lacks its own (metadata rules C14 to C16). All functions are pure.
namespace kvorum {

// Positions before the oldest remembered epoch are treated like those from before level 8.
inline constexpr int kMaxHistoryEpochs = 1'000;
inline constexpr int kMaxStoredRefusals = 2'000;
// A KRaft leader resigns a few seconds after it loses its majority, and appends few records until
// then.
inline constexpr int64_t kMaxUncommittedTail = 100;
// This is far more than a cluster uses in the second that a skipped epoch stands for.
inline constexpr int64_t kProducerIdsPerEpoch = int64_t{1} << 26;

// Follows any advice to move a broker's metadata log aside.
inline constexpr char kDiscardRisks[] =
    "Copy its log directories first, because it then drops the topics that the controllers lack, "
    "older retentions and leaders can delete records, and producer ids can be reused";

// A broker's copy of the metadata log, as its requests describe it.
struct BrokerLog {
  BrokerId broker;
  Uuid directory_id;
  OffsetAndEpoch end;
  // The end that it knows to be committed: 0 if it is starting, and nullopt if it has not said.
  std::optional<Offset> committed = std::nullopt;
};

struct HistoryVerdict {
  enum Kind {
    kServe,
    kForeign,
    kAhead,            // it is beyond the image, and so foreign if that is the active controller's
    kAwaitsHistory,    // the image lacks the history record of its own epoch
    kAwaitsCommitted,  // it depends on BrokerLog::committed
  };
  Kind kind = kServe;
  std::string reason = {};  // with the remedy, for kForeign and kAhead
};

// Decides whether a cluster whose committed log ends at `end` may serve the broker.
// REQUIRES: kafka.is_enabled().
HistoryVerdict JudgeBrokerLog(const KafkaImage& kafka, OffsetAndEpoch end, const BrokerLog& log);

// Returns true if `position` precedes the take-over or the recovery that began this cluster.
bool IsImportedPosition(const KafkaImage& kafka, OffsetAndEpoch position);

// During a switch, the last KRaft controllers fetch too. Returns true if `log` belongs to one.
bool IsKraftController(const KafkaImage& kafka, const BrokerLog& log);
std::string ForeignLogMessage(const BrokerLog& log);
std::string LaterEpochMessage(BrokerId broker, Epoch epoch);

using EpochSpans = google::protobuf::RepeatedPtrField<v1::EpochSpan>;

// Returns the last span whose epoch is at most `epoch`, or null.
inline const v1::EpochSpan* SpanUpTo(const EpochSpans& spans, int32_t epoch) {
  const auto after = std::partition_point(
      spans.begin(), spans.end(), [epoch](const auto& span) { return span.epoch() <= epoch; });
  return after == spans.begin() ? nullptr : &*(after - 1);
}

// Returns true if a prefix of the log that `spans` describe ends at `position`.
inline bool ContainsPosition(const EpochSpans& spans, OffsetAndEpoch position) {
  const v1::EpochSpan* span = SpanUpTo(spans, position.epoch.value());
  return span != nullptr && span->epoch() == position.epoch.value() &&
         position.offset.value() >= span->start_offset() &&
         (span->end_offset() == 0 || position.offset.value() <= span->end_offset());
}
// Returns true if a later epoch began before `position`, which the log therefore never held.
inline bool IsOvertaken(const EpochSpans& spans, OffsetAndEpoch position) {
  return std::any_of(spans.begin(), spans.end(), [position](const v1::EpochSpan& span) {
    return span.epoch() > position.epoch.value() && span.start_offset() < position.offset.value();
  });
}
// Adds the spans of another part of the same log, and keeps the newest kMaxHistoryEpochs.
void MergeSpans(const EpochSpans& more, EpochSpans& spans);

// Returns the lowest producer id that may be allocated (metadata rule C19).
int64_t LowestProducerId(const KafkaImage& kafka);

// Returns true if the leader of `epoch` has yet to write RecordAncestry.
bool NeedsAncestry(const MetadataImage& image, uint64_t generation, Epoch epoch);
// `log` describes the leader's retained log, and is not empty.
v1::MetadataRecord RecordAncestry(const KafkaImage& kafka, const EpochSpans& log);
// Returns the record that stores the refusal of a foreign log, or that ends the broker's refusals
// if its log is empty. Returns none if nothing changes.
std::vector<v1::MetadataRecord> UpdateRefusals(const KafkaImage& kafka, const BrokerLog& log);

// Fails if KRaft, which has no such guard, could destroy the brokers' records after a hand-back or
// an export. If `liveness` is null, only the stored facts are checked.
absl::Status CheckSafeForKraft(const MetadataImage& image, const BrokerLiveness* liveness,
                               const v1::HandBackOverrides& overrides);

}  // namespace kvorum
