#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/wire/api.h"
#include "server/kafka/wire/broker_messages.h"
#include "server/kafka/wire/cluster_messages.h"
#include "server/kafka/wire/config_messages.h"

// The records of Kafka's metadata log, each in the version that the listener writes. A record
// with a function version() has a later one while it holds a field that older brokers lack.
namespace kvorum::kafka {

struct RecordType {
  uint32_t key;
  int16_t version;
};

struct RegisterBrokerRecord {
  static constexpr RecordType kType{0, 3};

  int32_t broker_id = 0;
  bool is_migrating_zk_broker = false;
  Uuid incarnation_id;
  int64_t broker_epoch = 0;
  std::vector<BrokerListener> listeners;
  std::vector<FeatureRange> features;
  std::optional<std::string> rack;
  bool fenced = true;
  bool in_controlled_shutdown = false;
  std::optional<std::vector<Uuid>> log_dirs;
  std::optional<std::vector<Uuid>> cordoned_log_dirs;

  int16_t version() const { return cordoned_log_dirs.has_value() ? 4 : kType.version; }
  static void Fields(auto& m, auto& io) {
    io(m.broker_id, m.is_migrating_zk_broker, m.incarnation_id, m.broker_epoch, m.listeners,
       m.features, m.rack, m.fenced, m.in_controlled_shutdown);
  }
  static void Tags(auto& m, auto tag) {
    tag(0, m.log_dirs);
    tag(1, m.cordoned_log_dirs);
  }
};

struct UnregisterBrokerRecord {
  static constexpr RecordType kType{1, 0};

  int32_t broker_id = 0;
  int64_t broker_epoch = 0;

  static void Fields(auto& m, auto& io) { io(m.broker_id, m.broker_epoch); }
};

// In both flags, 1 sets and -1 clears. Kafka cannot clear in_controlled_shutdown.
struct BrokerRegistrationChangeRecord {
  static constexpr RecordType kType{17, 2};

  int32_t broker_id = 0;
  int64_t broker_epoch = 0;
  std::optional<int8_t> fenced;
  std::optional<int8_t> in_controlled_shutdown;
  std::optional<std::vector<Uuid>> log_dirs;
  std::optional<std::vector<Uuid>> cordoned_log_dirs;

  int16_t version() const { return cordoned_log_dirs.has_value() ? 3 : kType.version; }
  static void Fields(auto& m, auto& io) { io(m.broker_id, m.broker_epoch); }
  static void Tags(auto& m, auto tag) {
    tag(0, m.fenced);
    tag(1, m.in_controlled_shutdown);
    tag(2, m.log_dirs);
    tag(3, m.cordoned_log_dirs);
  }
};

struct TopicRecord {
  static constexpr RecordType kType{2, 0};

  std::string name;
  Uuid topic_id;

  static void Fields(auto& m, auto& io) { io(m.name, m.topic_id); }
};

struct RemoveTopicRecord {
  static constexpr RecordType kType{9, 0};

  Uuid topic_id;

  static void Fields(auto& m, auto& io) { io(m.topic_id); }
};

struct PartitionRecord {
  static constexpr RecordType kType{3, 2};

  int32_t index = 0;
  Uuid topic_id;
  std::vector<int32_t> replicas;
  std::vector<int32_t> isr;
  std::vector<int32_t> removing_replicas;
  std::vector<int32_t> adding_replicas;
  int32_t leader = 0;
  int32_t leader_epoch = 0;
  int32_t partition_epoch = 0;
  std::vector<Uuid> directories;
  std::optional<int8_t> leader_recovery_state;
  std::optional<std::vector<int32_t>> eligible_leader_replicas;
  std::optional<std::vector<int32_t>> last_known_elr;

  static void Fields(auto& m, auto& io) {
    io(m.index, m.topic_id, m.replicas, m.isr, m.removing_replicas, m.adding_replicas, m.leader,
       m.leader_epoch, m.partition_epoch, m.directories);
  }
  static void Tags(auto& m, auto tag) {
    tag(0, m.leader_recovery_state);
    tag(1, m.eligible_leader_replicas);
    tag(2, m.last_known_elr);
  }
};

// An absent field is unchanged. The reader adds 1 to the partition epoch, and to the leader epoch
// if `leader` is present.
struct PartitionChangeRecord {
  static constexpr RecordType kType{5, 2};

  int32_t index = 0;
  Uuid topic_id;
  std::optional<std::vector<int32_t>> isr;
  std::optional<int32_t> leader;
  std::optional<std::vector<int32_t>> replicas;
  std::optional<std::vector<int32_t>> removing_replicas;
  std::optional<std::vector<int32_t>> adding_replicas;
  std::optional<int8_t> leader_recovery_state;
  std::optional<std::vector<int32_t>> eligible_leader_replicas;
  std::optional<std::vector<int32_t>> last_known_elr;
  std::optional<std::vector<Uuid>> directories;

  static void Fields(auto& m, auto& io) { io(m.index, m.topic_id); }
  static void Tags(auto& m, auto tag) {
    tag(0, m.isr);
    tag(1, m.leader);
    tag(2, m.replicas);
    tag(3, m.removing_replicas);
    tag(4, m.adding_replicas);
    tag(5, m.leader_recovery_state);
    tag(6, m.eligible_leader_replicas);
    tag(7, m.last_known_elr);
    tag(8, m.directories);
  }
};

// A null value removes the config.
struct ConfigRecord {
  static constexpr RecordType kType{4, 0};

  int8_t resource_type = 0;
  std::string resource_name;
  std::string name;
  std::optional<std::string> value;

  static void Fields(auto& m, auto& io) { io(m.resource_type, m.resource_name, m.name, m.value); }
};

struct ClientQuotaRecord {
  static constexpr RecordType kType{14, 0};

  std::vector<QuotaEntityPart> entity;
  std::string key;
  double value = 0;
  bool remove = false;

  static void Fields(auto& m, auto& io) { io(m.entity, m.key, m.value, m.remove); }
};

struct AccessControlEntryRecord {
  static constexpr RecordType kType{18, 0};

  Uuid id;
  int8_t resource_type = 0;
  std::string resource_name;
  int8_t pattern_type = 0;
  std::string principal;
  std::string host;
  int8_t operation = 0;
  int8_t permission = 0;

  static void Fields(auto& m, auto& io) {
    io(m.id, m.resource_type, m.resource_name, m.pattern_type, m.principal, m.host, m.operation,
       m.permission);
  }
};

struct RemoveAccessControlEntryRecord {
  static constexpr RecordType kType{19, 0};

  Uuid id;

  static void Fields(auto& m, auto& io) { io(m.id); }
};

struct UserScramCredentialRecord {
  static constexpr RecordType kType{11, 0};

  std::string user;
  int8_t mechanism = 0;
  Bytes salt;
  Bytes stored_key;
  Bytes server_key;
  int32_t iterations = 0;

  static void Fields(auto& m, auto& io) {
    io(m.user, m.mechanism, m.salt, m.stored_key, m.server_key, m.iterations);
  }
};

struct RemoveUserScramCredentialRecord {
  static constexpr RecordType kType{22, 0};

  std::string user;
  int8_t mechanism = 0;

  static void Fields(auto& m, auto& io) { io(m.user, m.mechanism); }
};

struct FeatureLevelRecord {
  static constexpr RecordType kType{12, 0};

  std::string name;
  int16_t level = 0;

  static void Fields(auto& m, auto& io) { io(m.name, m.level); }
};

struct ProducerIdsRecord {
  static constexpr RecordType kType{15, 0};

  int32_t broker_id = 0;
  int64_t broker_epoch = 0;
  int64_t next_producer_id = 0;

  static void Fields(auto& m, auto& io) { io(m.broker_id, m.broker_epoch, m.next_producer_id); }
};

struct NoOpRecord {
  static constexpr RecordType kType{20, 0};

  static void Fields(auto& /*m*/, auto& /*io*/) {}
};

// Control records, which the Raft client reads.

struct SnapshotHeaderRecord {
  static constexpr int16_t kControlType = 3;

  int16_t version = 0;
  int64_t last_log_timestamp_ms = 0;

  static void Fields(auto& m, auto& io) { io(m.version, m.last_log_timestamp_ms); }
};

struct SnapshotFooterRecord {
  static constexpr int16_t kControlType = 4;

  int16_t version = 0;

  static void Fields(auto& m, auto& io) { io(m.version); }
};

struct KraftVersionRecord {
  static constexpr int16_t kControlType = 5;

  int16_t version = 0;
  int16_t kraft_version = 0;

  static void Fields(auto& m, auto& io) { io(m.version, m.kraft_version); }
};

struct VotersRecord {
  static constexpr int16_t kControlType = 6;

  struct VersionRange {
    int16_t min = 0;
    int16_t max = 0;

    static void Fields(auto& m, auto& io) { io(m.min, m.max); }
  };
  struct Voter {
    int32_t id = 0;
    Uuid directory_id;
    std::vector<ControllerListener> listeners;
    VersionRange kraft_versions;

    static void Fields(auto& m, auto& io) {
      io(m.id, m.directory_id, m.listeners, m.kraft_versions);
    }
  };
  int16_t version = 0;
  std::vector<Voter> voters;

  static void Fields(auto& m, auto& io) { io(m.version, m.voters); }
};

}  // namespace kvorum::kafka
