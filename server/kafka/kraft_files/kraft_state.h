#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "server/kafka/kraft_files/kraft_records.h"

namespace kvorum::kafka {

// The metadata of a KRaft cluster in Kafka's own terms. The import replays the log here first,
// because a past state may break a rule of Kvorum that the final state keeps.
struct KraftState {
  struct Topic {
    std::string name;
    std::map<int32_t, PartitionRecord> partitions;
  };
  using ConfigResource = std::pair<int8_t, std::string>;
  using QuotaEntity = std::map<std::string, std::optional<std::string>>;  // names by type

  std::map<std::string, int16_t> features;
  std::map<int32_t, RegisterBrokerRecord> brokers;
  std::map<Uuid, Topic> topics;
  std::map<ConfigResource, std::map<std::string, std::string>> configs;
  std::map<QuotaEntity, std::map<std::string, double>> quotas;
  std::map<Uuid, AccessControlEntryRecord> acls;
  std::map<std::pair<std::string, int8_t>, UserScramCredentialRecord> credentials;
  std::optional<ProducerIdsRecord> producer_ids;
  std::set<std::string> delegation_tokens;
  std::set<int32_t> registered_controllers;
  std::set<std::string> controller_listeners;  // the names in those registrations
  bool has_zk_migration_state = false;
  std::optional<VotersRecord> voters;  // absent in a static quorum

  // Returns DataLoss if the record contradicts the state. The caller handles transactions.
  absl::Status Apply(KraftRecord record);
};

}  // namespace kvorum::kafka
