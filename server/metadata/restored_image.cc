#include "server/metadata/restored_image.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/metadata_delta.h"

namespace kvorum {
namespace {

template <typename Number>
bool CanAdd(Number value, Number more) {
  return value <= std::numeric_limits<Number>::max() - more;
}

// How far a restore advances each kind of number.
struct RestoreJumps {
  int64_t offsets;
  int64_t producer_ids;
  int32_t epochs;
};

// Each second adds more than a cluster uses in a second on average.
RestoreJumps JumpsAt(int64_t restore_time_s, const Provenance& backup) {
  constexpr int64_t kMaxAgeS = int64_t{1} << 28;  // 8 years, so that a wrong clock leaves epochs
  constexpr int64_t kNumbersPerSecond = int64_t{1} << 20;
  const int64_t age_s =
      std::clamp<int64_t>(restore_time_s - backup.append_time_ms / 1'000, 0, kMaxAgeS);
  return {kOffsetsSkipped + age_s * kNumbersPerSecond,
          kProducerIdsSkipped + age_s * kNumbersPerSecond,
          kEpochsSkipped + static_cast<int32_t>(age_s)};
}

void Restore(v1::RegisterBrokerRecord& broker) {
  broker.set_fenced(true);
  broker.set_in_controlled_shutdown(false);
  // The broker's old process may still be running, so invalidate its epoch.
  broker.set_broker_epoch(broker.broker_epoch() + kOffsetsSkipped);
}

absl::Status Restore(const RestoreJumps& jumps, v1::PartitionRecord& record) {
  if (!CanAdd(record.leader_epoch(), jumps.epochs) ||
      !CanAdd(record.partition_epoch(), jumps.epochs)) {
    return MakeError(
        ErrorReason::LIMIT_EXCEEDED,
        fmt::format("partition {} has epochs {} and {}: it was restored too often",
                    record.partition_index(), record.leader_epoch(), record.partition_epoch()));
  }
  Partition partition = ToPartition(record);
  partition.last_known_leader = LastLeaderOf(partition);
  partition.leader = kNoLeader;
  if (partition.last_known_leader == kNoLeader && !partition.elr.empty()) {
    partition.last_known_leader = partition.elr.front();
  }
  // Replicas that were in sync at the time of the backup may not be now.
  partition.isr.clear();
  partition.elr.clear();
  partition.leader_epoch += jumps.epochs;
  partition.partition_epoch += jumps.epochs;
  record = partition.ToRecord(*Uuid::FromBytes(record.topic_id()), record.partition_index());
  return absl::OkStatus();
}

// Returns true if the config holds back a single broker. Only such settings survive a restore; the
// cluster-wide value and individual releases are reset.
bool IsOfOneHeldBack(const v1::ConfigRecord& config) {
  return !config.resource_name().empty() && config.value() == "false";
}

v1::MetadataRecord HoldBrokersBack() {
  v1::MetadataRecord record;
  v1::ConfigRecord& config = *record.mutable_config();
  config.set_resource_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
  config.set_name(kUnfenceEnable);
  config.set_value("false");
  return record;
}

// Skips the first producer id blocks, which may have been allocated after the backup.
v1::MetadataRecord FirstProducerIds(const RestoreJumps& jumps) {
  v1::MetadataRecord record;
  record.mutable_producer_ids()->set_broker_id(-1);
  record.mutable_producer_ids()->set_broker_epoch(-1);
  record.mutable_producer_ids()->set_next_producer_id(jumps.producer_ids);
  return record;
}

// Converts a backup record for the restored image. Returns false if the record is dropped.
absl::StatusOr<bool> RestoreRecord(const RestoreJumps& jumps, v1::MetadataRecord& record) {
  switch (record.record_case()) {
    case v1::MetadataRecord::kRegisterBroker:
      Restore(*record.mutable_register_broker());
      return !record.register_broker().ephemeral();
    case v1::MetadataRecord::kPartition:
      KVORUM_RETURN_IF_ERROR(Restore(jumps, *record.mutable_partition()));
      return true;
    case v1::MetadataRecord::kProducerIds: {
      const int64_t next = record.producer_ids().next_producer_id();
      if (!CanAdd(next, jumps.producer_ids)) {
        return MakeError(ErrorReason::LIMIT_EXCEEDED,
                         fmt::format("producer ids are used up: the next would be {}", next));
      }
      record.mutable_producer_ids()->set_next_producer_id(next + jumps.producer_ids);
      return true;
    }
    case v1::MetadataRecord::kEntry:
      return !record.entry().has_owner() && record.entry().session_id().empty();
    case v1::MetadataRecord::kSession:
    case v1::MetadataRecord::kLease:
    case v1::MetadataRecord::kClaims:
    case v1::MetadataRecord::kEtcdMember:
    case v1::MetadataRecord::kKafkaHistory:  // every earlier position is refused anyway
      return false;
    case v1::MetadataRecord::kConfig:
      return record.config().name() != kUnfenceEnable || IsOfOneHeldBack(record.config());
    default:
      return true;
  }
}

}  // namespace

bool AwaitsResume(const Provenance& provenance, const ConfigsImage& configs) {
  return WasRestored(provenance) && AreBrokersHeldBack(configs);
}

absl::StatusOr<std::shared_ptr<const MetadataImage>> RestoredImage(
    const std::shared_ptr<const MetadataImage>& backup, RestoredBrokers brokers,
    int64_t restore_time_s) {
  Provenance provenance = backup->provenance();
  const RestoreJumps jumps = JumpsAt(restore_time_s, provenance);
  if (!CanAdd(provenance.end_offset.value(), jumps.offsets) ||
      !CanAdd(provenance.last_epoch.value(), jumps.epochs)) {
    return MakeError(
        ErrorReason::LIMIT_EXCEEDED,
        fmt::format("the backup ends at {}: it was restored too often", provenance.position()));
  }
  provenance.end_offset = provenance.end_offset + jumps.offsets;
  provenance.last_epoch = Epoch(provenance.last_epoch.value() + jumps.epochs);

  const Offset last = provenance.end_offset - 1;
  MetadataDelta delta(*MetadataImage::Empty(), backup.get());  // shares the entries' memory
  ImageCursor records(backup, Audience::kControllers);
  for (v1::MetadataRecord record; records.Next(record); record.Clear()) {
    KVORUM_ASSIGN_OR_RETURN(const bool stays, RestoreRecord(jumps, record));
    if (stays) {
      delta.Replay(record, last);
    }
  }
  if (!backup->producer_ids().last_block.has_value()) {
    delta.Replay(FirstProducerIds(jumps), last);
  }
  // The sessions are dropped, and some of them can be older than level 12.
  if (const auto bound = RaiseLongestTtl(
          *backup, /*generation=*/0, LongestSessionTtl(*backup) / std::chrono::milliseconds(1))) {
    delta.Replay(*bound, last);
  }
  if (brokers == RestoredBrokers::kHeldBack) {
    delta.Replay(HoldBrokersBack(), last);
  }
  return delta.Apply(provenance);
}

bool AreBrokersHeldBack(const ConfigsImage& configs) {
  const std::string* of_all = configs.Find({v1::CONFIG_RESOURCE_TYPE_BROKER, "", kUnfenceEnable});
  return of_all != nullptr && *of_all == "false";
}

bool MayHaveLostLocks(const MetadataImage& image, uint64_t generation) {
  if (const auto& last = image.sessions().last_grant; last != nullptr) {
    return last->generation() != generation;
  }
  // The first lock can be newer than the backup. A take-over from KRaft also counts as restored,
  // but has lost nothing.
  return WasRestored(image.provenance()) && !image.kafka().is_enabled();
}

Duration LongestSessionTtl(const MetadataImage& image) {
  int64_t longest_ms = image.sessions().longest_ttl_ms();
  for (const auto& [id, session] : image.sessions().sessions) {
    longest_ms = std::max(longest_ms, session->ttl_ms());
  }
  return std::chrono::milliseconds(longest_ms);
}

std::optional<v1::MetadataRecord> RaiseLongestTtl(const MetadataImage& image, uint64_t generation,
                                                  int64_t ttl_ms) {
  if (ttl_ms <= image.sessions().longest_ttl_ms()) {
    return std::nullopt;
  }
  v1::MetadataRecord record;
  v1::LockNumberRecord& bound = *record.mutable_lock_number();
  if (const auto& last = image.sessions().last_grant; last != nullptr) {
    bound = *last;
  } else if (!MayHaveLostLocks(image, generation)) {
    bound.set_generation(
        generation);  // no restored cluster has generation 0, so its wait continues
  }
  bound.set_longest_ttl_ms(ttl_ms);
  return record;
}

}  // namespace kvorum
