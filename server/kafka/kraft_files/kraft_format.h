#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/record.pb.h"
#include "server/base/uuid.h"

// Encodes the files of `kafka-storage format`. They have the layout of Kafka 4.0, which every later
// release reads too.
namespace kvorum::kafka {

struct KraftFormat {
  std::string release;                   // --release-version; if empty, the oldest supported one
  std::vector<std::string> features;     // --feature, as NAME=LEVEL
  std::vector<std::string> scram_users;  // --add-scram, as MECHANISM=[name=...,password=...]
  bool is_dynamic_quorum = false;
  std::vector<v1::KafkaVoter> voters;  // empty if the quorum is static or already exists
  std::string listener_name;           // of the voters' addresses
  int64_t now_ms = 0;
};

struct KraftBootstrap {
  std::string release;          // whose features are enabled
  std::string checkpoint;       // bootstrap.checkpoint, with the features and SCRAM users
  std::string voters_snapshot;  // the snapshot at offset 0; empty without voters
};

// Returns INVALID_REQUEST with the name of the wrong flag. No error contains a password.
absl::StatusOr<KraftBootstrap> EncodeKraftBootstrap(const KraftFormat& format);

// Returns the snapshot at offset 0, from which a controller of a dynamic quorum knows its voters.
std::string EncodeVotersSnapshot(const std::vector<v1::KafkaVoter>& voters,
                                 const std::string& listener_name, int64_t now_ms);

// REQUIRES: `cluster_id` has no backslash or white space.
std::string EncodeKraftMetaProperties(const std::string& cluster_id, int32_t node_id,
                                      const Uuid& directory_id);

}  // namespace kvorum::kafka
