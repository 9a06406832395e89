#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kvorum/v1/record.pb.h"

namespace kvorum::client {

struct CachedBroker {
  int64_t epoch = -1;
  std::string incarnation_id;  // 16 bytes
  std::vector<v1::Endpoint> endpoints;
  std::string rack;
  std::vector<v1::SupportedFeature> features;
  bool fenced = true;
  bool in_controlled_shutdown = false;
  bool drained = false;
  std::vector<std::string> log_dirs;  // of 16 bytes
  std::vector<std::string> offline_log_dirs;
};

struct CachedPartition {
  std::vector<int32_t> replicas;
  std::vector<int32_t> isr;
  std::vector<int32_t> adding_replicas;
  std::vector<int32_t> removing_replicas;
  std::vector<int32_t> eligible_leader_replicas;
  std::vector<int32_t> last_known_elr;
  int32_t leader = -1;
  int32_t leader_epoch = 0;
  int32_t partition_epoch = 0;
  v1::LeaderRecoveryState leader_recovery_state = v1::LEADER_RECOVERY_STATE_RECOVERED;
};

struct CachedTopic {
  std::string id;  // 16 bytes
  std::string name;
  int32_t min_insync_replicas = 1;
  std::map<int32_t, CachedPartition> partitions;
  bool exclusive = false;  // not part of the digest
};

struct CachedEntry {
  std::string value;
  int64_t version = 0;
  std::optional<v1::EntryOwner> owner;  // the broker whose session owns the entry
  // These two are excluded from the digest, because subscribers that do not know them must compute
  // the same value.
  std::string session_id;   // of the client's session that it lives with; empty: none
  int64_t lock_number = 0;  // if not 0, the fencing token of a lock held by that session
  // The statistics of StoredEntry, which are also excluded from the digest.
  int64_t created_version = 0;
  int64_t write_count = 0;
  int64_t created_ms = 0;
  int64_t modified_ms = 0;
  bool expires = false;
};

}  // namespace kvorum::client
