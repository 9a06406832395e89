#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>

#include "server/kafka/wire/metadata_records.h"
#include "tests/sim/checkers/ghost_log.h"
#include "tests/sim/kafka/kafka_batches.h"

namespace kvorum::sim {

// A Kafka broker's copy of the metadata log, stored as the image that results from Kafka's replay
// rules. It is compared with the committed log after every change (invariants 50 and 51). Plain
// value.
class KafkaLog {
 public:
  struct Registration {
    int64_t epoch = 0;
    bool is_fenced = true;
    bool is_leaving = false;
  };
  struct TopicState {
    std::string name;
    std::map<int32_t, kafka::PartitionRecord> partitions;
  };

  // Returns the log that consists of this snapshot.
  static KafkaLog FromSnapshot(OffsetAndEpoch id, std::string_view bytes, const GhostLog& ghost);
  // Appends the records of a Fetch response.
  void Append(std::string_view bytes, const GhostLog& ghost);

  OffsetAndEpoch end() const { return end_; }
  // Returns the hosts by voter id. It is empty until a VotersRecord has arrived.
  const std::map<int32_t, std::string>& voters() const { return voters_; }
  const std::map<int32_t, Registration>& brokers() const { return brokers_; }
  const std::map<Uuid, TopicState>& topics() const { return topics_; }

 private:
  void Replay(const KafkaBatch::Record& record);
  void ReplayControl(const KafkaBatch::Record& record);
  void Apply(const kafka::RegisterBrokerRecord& record);
  void Apply(const kafka::UnregisterBrokerRecord& record);
  void Apply(const kafka::BrokerRegistrationChangeRecord& record);
  void Apply(const kafka::TopicRecord& record);
  void Apply(const kafka::RemoveTopicRecord& record);
  void Apply(const kafka::PartitionRecord& record);
  void Apply(const kafka::PartitionChangeRecord& record);
  void Apply(const kafka::ConfigRecord& record);
  void Apply(const kafka::FeatureLevelRecord& record);
  void Apply(const kafka::AccessControlEntryRecord& record);
  void Apply(const kafka::RemoveAccessControlEntryRecord& record);
  // The other records are only decoded.
  template <typename Record>
  void Apply(const Record& /*record*/) {}

  void Compare(const MetadataImage& image) const;
  void CompareTopics(const MetadataImage& image) const;
  void Require(bool holds, std::string_view what) const;

  OffsetAndEpoch end_;
  std::map<int32_t, std::string> voters_;
  std::map<int32_t, Registration> brokers_;
  std::map<Uuid, TopicState> topics_;
  std::map<std::tuple<int8_t, std::string, std::string>, std::string> configs_;
  std::map<std::string, int32_t> features_;
  std::set<Uuid> acls_;
};

}  // namespace kvorum::sim
