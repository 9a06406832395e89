#pragma once

#include <cstdint>
#include <string>

#include "kvorum/v1/broker.pb.h"
#include "kvorum/v1/kafka.pb.h"
#include "server/metadata/kafka_features.h"
#include "server/metadata/metadata_level.h"

namespace kvorum {

inline v1::EnableKafkaRequest EnableKafka(const std::string& release = "4.0",
                                          int32_t min_insync = 2) {
  v1::EnableKafkaRequest request;
  request.set_release(release);
  request.set_min_insync_replicas(min_insync);
  return request;
}

// Returns `request` with the features that a Kafka 4.4 broker declares.
inline v1::RegisterBrokerRequest AsKafkaBroker(v1::RegisterBrokerRequest request) {
  for (const KafkaFeature& feature : kKafkaFeatures) {
    v1::SupportedFeature& supported = *request.add_features();
    supported.set_name(std::string(feature.name));
    supported.set_max_level(feature.max_level());
  }
  return request;
}

inline VoterLevels KafkaController(int32_t id, uint32_t port = 9093) {
  v1::KafkaVoter voter;
  voter.set_node_id(id);
  voter.set_directory_id(std::string(16, 'd'));
  voter.set_host("controller");
  voter.set_port(port);
  return {NodeId(id), LevelRange(), voter};
}

}  // namespace kvorum
