#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "kvorum/v1/backup.pb.h"
#include "server/kafka/kraft_files/kraft_log.h"
#include "server/kafka/properties/controller_properties.h"
#include "server/metadata/metadata_delta.h"

namespace kvorum::kafka {

// The operator's decisions.
struct ImportChoices {
  // The cluster-wide value to store if the log has none. 0 stores none.
  std::optional<int32_t> min_insync_replicas;
  bool drops_delegation_tokens = false;
  // The controllers will run with KRaft's file, so its values replace the operator's decisions.
  bool keeps_file = false;
};

// Builds Kvorum's image from KRaft's state. Every record is checked before it is replayed, and one
// that breaks a rule becomes an obstacle in the report instead. It borrows its arguments.
struct ImportBuilder {
  const KraftLog& log;
  const ControllerProperties& properties;
  const ImportChoices& choices;
  v1::KafkaImportReport& report;
  MetadataDelta delta{*MetadataImage::Empty()};

  void Add(const v1::MetadataRecord& record) { delta.Replay(record, log.end.offset - 1); }
  // Returns the image with everything that was added so far.
  std::shared_ptr<const MetadataImage> Image() {
    return delta.Apply({log.end.offset, log.end.epoch, log.last_append_time_ms});
  }
};

// Adds features, brokers, topics and producer ids.
void ImportCluster(ImportBuilder& builder);
// Adds configs, quotas, ACLs and credentials. Call it after ImportCluster.
void ImportSettings(ImportBuilder& builder);

}  // namespace kvorum::kafka
