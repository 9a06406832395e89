#include "server/metadata/kafka/kafka_image.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"

namespace kvorum {
namespace {

template <typename Record>
void ReplaceSingleton(v1::MetadataRecord::RecordCase kind, const Record& record,
                      std::shared_ptr<const Record>& stored, uint64_t& state_hash) {
  if (stored != nullptr) {
    state_hash -= EntityHash(kind, *stored);
  }
  stored = std::make_shared<const Record>(record);
  state_hash += EntityHash(kind, record);
}

}  // namespace

const v1::KafkaVoter* KafkaImage::FindVoter(int32_t node_id) const {
  return quorum == nullptr ? nullptr : FindKafkaVoter(quorum->voters(), node_id);
}

void KafkaImage::Replay(const v1::KafkaHistoryRecord& record, Offset /*offset*/) {
  ReplaceSingleton(v1::MetadataRecord::kKafkaHistory, record, history, state_hash);
}

void KafkaImage::Replay(const v1::KafkaClusterRecord& record, Offset /*offset*/) {
  ReplaceSingleton(v1::MetadataRecord::kKafkaCluster, record, cluster, state_hash);
}

void KafkaImage::Replay(const v1::KafkaQuorumRecord& record, Offset offset) {
  KVORUM_CHECK(is_enabled(), "offset {}: Kafka voters before Kafka is enabled", offset);
  KVORUM_CHECK(!record.voters().empty(), "offset {}: no Kafka voters", offset);
  ReplaceSingleton(v1::MetadataRecord::kKafkaQuorum, record, quorum, state_hash);
}

void KafkaImage::Replay(const v1::StalledBrokersRecord& record, Offset /*offset*/) {
  ReplaceSingleton(v1::MetadataRecord::kStalledBrokers, record, stalled, state_hash);
  if (record.brokers().empty()) {
    state_hash -= EntityHash(v1::MetadataRecord::kStalledBrokers, *std::exchange(stalled, nullptr));
  }
}

bool KafkaImage::Cursor::Next(v1::MetadataRecord& record) {
  if (cluster != nullptr) {
    *record.mutable_kafka_cluster() = *std::exchange(cluster, nullptr);
    return true;
  }
  if (quorum != nullptr) {
    *record.mutable_kafka_quorum() = *std::exchange(quorum, nullptr);
    return true;
  }
  if (stalled != nullptr) {
    *record.mutable_stalled_brokers() = *std::exchange(stalled, nullptr);
    return true;
  }
  if (history != nullptr) {
    *record.mutable_kafka_history() = *std::exchange(history, nullptr);
    return true;
  }
  return false;
}

std::string KafkaImage::ToText() const {
  std::string text;
  if (cluster != nullptr) {
    text += fmt::format("  kafka generation={:016x} offset={} listener={}\n", cluster->generation(),
                        cluster->offset(), cluster->listener_name());
  }
  if (quorum != nullptr) {
    for (const v1::KafkaVoter& voter : quorum->voters()) {
      text += fmt::format("  kafka_voter {} {}:{}\n", voter.node_id(), voter.host(), voter.port());
    }
  }
  for (const auto& broker : stalled_brokers().brokers()) {
    text += fmt::format("  stalled_broker {} at {}\n", broker.broker_id(), broker.applied_offset());
  }
  for (const v1::EpochSpan& span : known_history().epochs()) {
    text += fmt::format("  kafka_epoch {} from {} to {}\n", span.epoch(), span.start_offset(),
                        span.end_offset());
  }
  for (const auto& refusal : known_history().refusals()) {
    text += fmt::format("  refused_broker {} at {} of epoch {}\n", refusal.broker_id(),
                        refusal.offset(), refusal.epoch());
  }
  return text;
}

EntityId EntityOf(const v1::KafkaHistoryRecord& /*record*/) {
  return Hash64("", v1::MetadataRecord::kKafkaHistory);
}

EntityId EntityOf(const v1::KafkaClusterRecord& /*record*/) {
  return Hash64("", v1::MetadataRecord::kKafkaCluster);
}

EntityId EntityOf(const v1::StalledBrokersRecord& /*record*/) {
  return Hash64("", v1::MetadataRecord::kStalledBrokers);
}

EntityId EntityOf(const v1::KafkaQuorumRecord& /*record*/) {
  return Hash64("", v1::MetadataRecord::kKafkaQuorum);
}

}  // namespace kvorum
