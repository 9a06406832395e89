#include "server/commands/kafka/history_guard.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/partitions/election_rules.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/restored_image.h"

namespace kvorum {
namespace {

constexpr char kForeignLogRemedy[] =
    "If the controllers have lost data, keep the brokers running. Either stop all controllers and "
    "put the right disks back, or move their directories aside and run `kvorumctl kafka recover`";

std::string WithForeignLogRemedy(const std::string& problem) {
  return fmt::format(
      "{}. {}. To discard this broker's metadata instead, stop it and move its "
      "__cluster_metadata-0 aside. {}",
      problem, kForeignLogRemedy, kDiscardRisks);
}

// Returns true if `position` can be in the part of the log that was trimmed before `spans` began.
bool PrecedesSpans(const EpochSpans& spans, OffsetAndEpoch position) {
  return spans.empty() || (position.epoch.value() <= spans[0].epoch() &&
                           position.offset.value() <= spans[0].start_offset());
}

bool HasStoredRefusal(const v1::KafkaHistoryRecord& history, const BrokerLog& log) {
  return std::any_of(history.refusals().begin(), history.refusals().end(), [&](const auto& one) {
    return one.broker_id() == log.broker.value() && one.offset() == log.end.offset.value() &&
           one.epoch() == log.end.epoch.value() && one.directory_id() == log.directory_id.bytes();
  });
}

HistoryVerdict::Kind JudgeImportedLog(const KafkaImage& kafka, const BrokerLog& log) {
  const v1::KafkaClusterRecord& cluster = *kafka.cluster;
  const v1::KafkaHistoryRecord& history = kafka.known_history();
  const int32_t epoch = log.end.epoch.value();
  const bool is_older = std::pair(epoch, log.end.offset.value()) <=
                        std::pair(cluster.kraft_last_epoch(), cluster.kraft_end_offset());
  const bool was_trimmed = is_older && PrecedesSpans(history.epochs(), log.end);
  if (ContainsPosition(history.epochs(), log.end) || (was_trimmed && !history.is_recovered())) {
    return HistoryVerdict::kServe;
  }
  // KRaft's brokers fetch records before they commit. In a rolling take-over, its last leader can
  // append such records even after the import.
  const bool may_have_tail = !history.is_recovered() &&
                             (is_older || (!cluster.kraft_voters().empty() &&
                                           epoch - cluster.kraft_last_epoch() < kEpochsSkipped));
  if (!was_trimmed && !may_have_tail) {
    return HistoryVerdict::kForeign;
  }
  if (!log.committed.has_value()) {
    return HistoryVerdict::kAwaitsCommitted;
  }
  int64_t shared_end = cluster.kraft_end_offset();
  if (is_older && !history.epochs().empty()) {
    const v1::EpochSpan* span = SpanUpTo(history.epochs(), epoch);
    shared_end = span == nullptr ? history.epochs(0).start_offset() : span->end_offset();
  }
  // A starting broker only sets aside the topics that its snapshot lacks.
  const bool is_safe = *log.committed == Offset(0)
                           ? log.end.offset.value() - shared_end <= kMaxUncommittedTail
                           : may_have_tail && log.committed->value() <= shared_end;
  return is_safe ? HistoryVerdict::kServe : HistoryVerdict::kForeign;
}

HistoryVerdict::Kind JudgeLog(const KafkaImage& kafka, OffsetAndEpoch end, const BrokerLog& log) {
  if (log.end.offset == Offset(0)) {
    return HistoryVerdict::kServe;
  }
  if (log.end.epoch.value() < kafka.cluster->epoch() ||
      HasStoredRefusal(kafka.known_history(), log)) {
    return HistoryVerdict::kForeign;
  }
  if (log.end.offset.value() <= kafka.cluster->offset()) {
    return IsImportedPosition(kafka, log.end) ? JudgeImportedLog(kafka, log)
                                              : HistoryVerdict::kForeign;
  }
  if (log.end != end && (log.end.epoch > end.epoch || log.end.offset >= end.offset)) {
    return HistoryVerdict::kAhead;
  }
  const EpochSpans& spans = kafka.known_history().epochs();
  KVORUM_MUTANT(KafkaAncestryIgnored, return HistoryVerdict::kServe);
  if (log.end == end || PrecedesSpans(spans, log.end)) {
    return HistoryVerdict::kServe;
  }
  if (const Epoch newest(spans.rbegin()->epoch()); newest < end.epoch && newest <= log.end.epoch) {
    return HistoryVerdict::kAwaitsHistory;
  }
  return ContainsPosition(spans, log.end) ? HistoryVerdict::kServe : HistoryVerdict::kForeign;
}

absl::Status CheckNoneIsRefused(const MetadataImage& image, const BrokerLiveness* liveness,
                                const std::set<int32_t>& stopped) {
  std::set<int32_t> refused;
  for (const auto& refusal : image.kafka().known_history().refusals()) {
    // If the broker follows, the refusal was that of a clone.
    if (liveness == nullptr || !liveness->FollowsLeader(BrokerId(refusal.broker_id()))) {
      refused.insert(refusal.broker_id());
    }
  }
  if (liveness != nullptr) {
    for (const auto& [id, reason] : liveness->Refusals()) {
      refused.insert(id.value());
    }
  }
  std::erase_if(refused, [&stopped](int32_t id) { return stopped.contains(id); });
  if (refused.empty()) {
    return absl::OkStatus();
  }
  return InvalidRequest(fmt::format(
      "these brokers are refused: {0}. Under KRaft, they would delete every topic that this "
      "cluster "
      "lacks. If the controllers have lost data, put the right disks back or run `kvorumctl kafka "
      "recover`. Otherwise stop those brokers, and add --stopped-brokers {0}",
      fmt::join(refused, ",")));
}

absl::Status CheckAreStopped(const BrokerLiveness& liveness, std::set<int32_t> claimed) {
  constexpr int64_t kSilenceMs = 10'000;  // a refusal is remembered for as long
  const std::map<BrokerId, std::string> refusals = liveness.Refusals();
  std::erase_if(claimed, [&](int32_t number) {
    const BrokerId id(number);
    // A session also begins at an election, but has an offset only once the broker has reported.
    return !refusals.contains(id) &&
           (!liveness.AppliedOffset(id).has_value() || liveness.HeartbeatAgeMs(id) >= kSilenceMs);
  });
  if (claimed.empty()) {
    return absl::OkStatus();
  }
  // Clients retry this error, which is normal just after a broker was killed.
  return MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                   fmt::format("these brokers of --stopped-brokers have sent a request in the last "
                               "10 seconds: {}. Stop them and try again",
                               fmt::join(claimed, ",")));
}

absl::Status CheckAllFollow(const MetadataImage& image, const BrokerLiveness& liveness,
                            const std::set<int32_t>& stopped) {
  std::vector<int32_t> absent;
  bool may_catch_up = true;
  for (const auto& [id, broker] : image.brokers().brokers) {
    if (image.topics().LoadOf(id).replicas > 0 && !liveness.FollowsLeader(id) &&
        !stopped.contains(id.value())) {
      absent.push_back(id.value());
      may_catch_up = may_catch_up && liveness.HasLiveSession(id);
    }
  }
  if (absent.empty()) {
    return absl::OkStatus();
  }
  // Clients retry the first error, which is normal until the brokers' next heartbeats.
  return MakeError(
      may_catch_up ? ErrorReason::LEADER_NOT_AVAILABLE : ErrorReason::INVALID_REQUEST,
      fmt::format("these brokers hold replicas but do not follow this leader: {0}. If they know "
                  "newer topics, they would delete them under KRaft. Let them catch up, or stop "
                  "them and add --stopped-brokers {0}",
                  fmt::join(absent, ",")));
}

absl::Status CheckNoEmptyLeader(const TopicsImage& topics) {
  constexpr size_t kMaxNamed = 10;
  std::vector<std::string> named;
  size_t count = 0;
  for (const auto& [id, nothing] : topics.With(PartitionTrait::kLeaderless)) {
    const Topic& topic = *topics.Find(id);
    for (const auto& [index, partition] : topic.partitions) {
      if (partition.leader == kNoLeader &&
          std::any_of(partition.directories.begin(), partition.directories.end(),
                      IsEmptyReplicaMark) &&
          count++ < kMaxNamed) {
        named.push_back(fmt::format("{}-{}", *topic.name, index));
      }
    }
  }
  if (count == 0) {
    return absl::OkStatus();
  }
  return InvalidRequest(
      fmt::format("KRaft could elect an empty replica of these offline partitions, and the other "
                  "replicas would "
                  "delete their records: {} ({} in all). Put the lost disk back, or start the "
                  "other replicas and "
                  "run `kvorumctl partition elect TOPIC --unclean`. To accept the loss, add "
                  "--allow-empty-leaders",
                  fmt::join(named, ", "), count));
}

}  // namespace

bool IsImportedPosition(const KafkaImage& kafka, OffsetAndEpoch position) {
  return kafka.cluster->kraft_end_offset() > 0 &&
         position.offset <= Offset(kafka.cluster->offset());
}

bool IsKraftController(const KafkaImage& kafka, const BrokerLog& log) {
  const int32_t id = log.broker.value();
  if (!kafka.is_enabled() || FindKafkaVoter(kafka.cluster->kraft_voters(), id) == nullptr) {
    return false;
  }
  // A voter is announced to the brokers only once it runs Kvorum.
  return kafka.FindVoter(id) == nullptr ||
         (log.end.offset > Offset(0) && IsImportedPosition(kafka, log.end));
}

std::string ForeignLogMessage(const BrokerLog& log) {
  return WithForeignLogRemedy(fmt::format(
      "broker {} fetches from offset {} of epoch {}, which is not in this cluster's log",
      log.broker, log.end.offset, log.end.epoch));
}

std::string LaterEpochMessage(BrokerId broker, Epoch epoch) {
  return WithForeignLogRemedy(fmt::format(
      "broker {} knows epoch {}, which is ahead of this cluster's, so it has followed other "
      "controllers",
      broker, epoch));
}

HistoryVerdict JudgeBrokerLog(const KafkaImage& kafka, OffsetAndEpoch end, const BrokerLog& log) {
  HistoryVerdict verdict{JudgeLog(kafka, end, log)};
  if (verdict.kind == HistoryVerdict::kForeign && IsImportedPosition(kafka, log.end) &&
      !kafka.known_history().is_recovered()) {
    verdict.reason = WithForeignLogRemedy(fmt::format(
        "broker {} has read KRaft's log beyond the import, which ends at offset {} of epoch {}",
        log.broker, kafka.cluster->kraft_end_offset(), kafka.cluster->kraft_last_epoch()));
  } else if (verdict.kind == HistoryVerdict::kForeign || verdict.kind == HistoryVerdict::kAhead) {
    verdict.reason = ForeignLogMessage(log);
  }
  return verdict;
}

void MergeSpans(const EpochSpans& more, EpochSpans& spans) {
  std::map<int32_t, v1::EpochSpan> by_epoch;
  for (const EpochSpans* part : {&std::as_const(spans), &more}) {
    for (const v1::EpochSpan& span : *part) {
      v1::EpochSpan& merged = by_epoch.try_emplace(span.epoch(), span).first->second;
      merged.set_start_offset(std::min(merged.start_offset(), span.start_offset()));
      merged.set_end_offset(std::max(merged.end_offset(), span.end_offset()));
    }
  }
  spans.Clear();
  for (const auto& [epoch, span] : by_epoch) {
    if (!spans.empty() && spans.rbegin()->end_offset() == 0) {
      spans.rbegin()->set_end_offset(span.start_offset());
    }
    *spans.Add() = span;
  }
  spans.DeleteSubrange(0, std::max(0, spans.size() - kMaxHistoryEpochs));
}

int64_t LowestProducerId(const KafkaImage& kafka) {
  const EpochSpans& spans = kafka.known_history().epochs();
  if (spans.empty()) {
    return 0;
  }
  // The fixed jump of a restore or a recovery could end in a range that the lost history has used.
  const v1::KafkaClusterRecord& cluster = *kafka.cluster;
  const bool is_restored = cluster.offset() >= kOffsetsSkipped && cluster.epoch() == 0 &&
                           cluster.kraft_end_offset() == 0;
  if (is_restored || kafka.known_history().is_recovered()) {
    return spans.rbegin()->epoch() * kProducerIdsPerEpoch;
  }
  // The jump to the first leader's epoch does not count, because no earlier leader can be lost.
  for (int i = spans.size() - 1; i > 0 && spans[i].start_offset() > cluster.offset() + 1; --i) {
    if (spans[i].epoch() > spans[i - 1].epoch() + 1) {
      return spans[i].epoch() * kProducerIdsPerEpoch;
    }
  }
  return 0;
}

bool NeedsAncestry(const MetadataImage& image, uint64_t generation, Epoch epoch) {
  const EpochSpans& spans = image.kafka().known_history().epochs();
  return image.kafka().is_enabled() && !image.kafka().IsHeld(generation) &&
         (spans.empty() || spans.rbegin()->epoch() < epoch.value());
}

v1::MetadataRecord RecordAncestry(const KafkaImage& kafka, const EpochSpans& log) {
  v1::MetadataRecord record;
  v1::KafkaHistoryRecord& history = *record.mutable_kafka_history() = kafka.known_history();
  MergeSpans(log, *history.mutable_epochs());
  history.mutable_epochs()->rbegin()->clear_end_offset();
  return record;
}

std::vector<v1::MetadataRecord> UpdateRefusals(const KafkaImage& kafka, const BrokerLog& log) {
  KVORUM_MUTANT(KafkaRefusalNotStored, return {});
  if (kafka.history == nullptr || log.broker < BrokerId(0) ||
      HasStoredRefusal(*kafka.history, log)) {
    return {};
  }
  v1::MetadataRecord record;
  auto& refusals = *(*record.mutable_kafka_history() = *kafka.history).mutable_refusals();
  if (log.end.offset == Offset(0)) {
    const auto is_own = [&log](const auto& one) { return one.broker_id() == log.broker.value(); };
    refusals.erase(std::remove_if(refusals.begin(), refusals.end(), is_own), refusals.end());
  } else if (refusals.size() < kMaxStoredRefusals) {
    v1::KafkaHistoryRecord::Refusal& refusal = *refusals.Add();
    refusal.set_broker_id(log.broker.value());
    refusal.set_directory_id(log.directory_id.ToBytes());
    refusal.set_offset(log.end.offset.value());
    refusal.set_epoch(log.end.epoch.value());
  }
  if (refusals.size() == kafka.history->refusals_size()) {
    return {};
  }
  return {record};
}

absl::Status CheckSafeForKraft(const MetadataImage& image, const BrokerLiveness* liveness,
                               const v1::HandBackOverrides& overrides) {
  KVORUM_MUTANT(KafkaHandBackUnguarded, return absl::OkStatus());
  const std::set<int32_t> stopped(overrides.stopped_brokers().begin(),
                                  overrides.stopped_brokers().end());
  KVORUM_RETURN_IF_ERROR(CheckNoneIsRefused(image, liveness, stopped));
  if (image.kafka().cluster->kraft_end_offset() == 0 && image.topics().by_id.empty() &&
      !overrides.allow_empty_cluster()) {
    return InvalidRequest(
        "this cluster was founded on empty directories and has no topics. Under KRaft, running "
        "brokers "
        "of an earlier cluster with its id would delete all their topics. If there are such "
        "brokers, put the right disks back or run `kvorumctl kafka recover`. Otherwise add "
        "--allow-empty-cluster");
  }
  if (!overrides.allow_empty_leaders()) {
    KVORUM_RETURN_IF_ERROR(CheckNoEmptyLeader(image.topics()));
  }
  if (liveness == nullptr) {
    return absl::OkStatus();
  }
  KVORUM_RETURN_IF_ERROR(CheckAllFollow(image, *liveness, stopped));
  return CheckAreStopped(*liveness, stopped);
}

}  // namespace kvorum
