#pragma once

#include <string>
#include <vector>

#include "kvorum/v1/backup.pb.h"
#include "kvorum/v1/record.pb.h"
#include "server/kafka/properties/kafka_text.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/limits.h"

namespace kvorum::kafka {

// The properties of a KRaft controller that affect the import.
struct ControllerProperties {
  std::string listener_name;
  std::vector<v1::KafkaVoter> static_voters;
  bool uses_tls = false;
  bool uses_authorization = false;
  bool has_remote_storage = false;
  bool allows_unclean_election = false;
  bool is_combined = false;  // the node is a broker too
  StaticConfigs static_configs = {};
  std::vector<std::string> warnings = {};  // about keys that have no effect
  MetadataLimits limits = {};
};

enum class ReviewPurpose {
  kImport,  // the controllers will run with Kvorum's own settings
  kStart,   // they will run with this file, whose loader checks the listener's security
};

// Adds the outcome of every property to `report`, and an obstacle for each that prevents the move.
// The report shows only values that cannot be secret.
ControllerProperties ReviewProperties(const Properties& properties, ReviewPurpose purpose,
                                      v1::KafkaImportReport& report);

}  // namespace kvorum::kafka
