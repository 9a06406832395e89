#pragma once

#include <string>

#include "server/base/check.h"
#include "server/metadata/kafka_features.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum::kafka {

// Enables Kafka at release 4.0, which every supported broker can load.
inline void EnableKafkaIn(World& world) {
  v1::EnableKafkaRequest request;
  request.set_release("4.0");
  request.set_min_insync_replicas(2);
  const absl::Status status = world.Run(request).status();
  KVORUM_CHECK(status.ok(), "{}", status.ToString());
}

// Returns the registration of a new process of a Kafka broker.
inline v1::RegisterBrokerRequest KafkaRegistration(World& world, int32_t id) {
  v1::RegisterBrokerRequest request = world.Registration(id);
  for (const KafkaFeature& feature : kKafkaFeatures) {
    v1::SupportedFeature& supported = *request.add_features();
    supported.set_name(std::string(feature.name));
    supported.set_min_level(feature.min_level);
    supported.set_max_level(feature.max_level());
  }
  return request;
}

}  // namespace kvorum::kafka
