#pragma once

#include <memory>

#include "absl/status/statusor.h"
#include "server/kafka/kraft_files/import.h"
#include "server/kafka/take_over/agreement.h"
#include "server/kafka/take_over/switch_directory.h"

namespace kvorum {

// The locked metadata directory of a controller that starts from Kafka's properties.
struct OwnDirectory {
  std::unique_ptr<kafka::SwitchDirectory> files;
  kafka::ImportResult imported;
  kafka::SwitchAgreement::Start start;

  bool has_left_kraft() const { return start.marker.has_value(); }
};

// Locks and reads the directory. It fails for an obstacle in KRaft's log, unless the directory has
// left KRaft already.
absl::StatusOr<OwnDirectory> OpenOwnDirectory(const kafka::ControllerFile& file);

// Returns an error that lists the obstacles of `report`, or OK if it has none.
absl::Status ObstaclesOf(const v1::KafkaImportReport& report);

}  // namespace kvorum
