#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "server/kafka/wire/batch_reader.h"
#include "server/kafka/wire/metadata_records.h"

// Decodes every record that KRaft 4.0 to 4.4 can hold. This file adds the records and the older
// versions that the listener never writes.
namespace kvorum::kafka {

struct AnyRegisterBrokerRecord : RegisterBrokerRecord {
  static constexpr RecordType kType{0, 4};

  static void Fields(auto& m, auto& io) {
    io(m.broker_id).Since(2, m.is_migrating_zk_broker);
    io(m.incarnation_id, m.broker_epoch, m.listeners, m.features, m.rack, m.fenced);
    io.Since(1, m.in_controlled_shutdown);
  }
};

struct AnyBrokerChangeRecord : BrokerRegistrationChangeRecord {
  static constexpr RecordType kType{17, 3};
};

struct AnyPartitionRecord : PartitionRecord {
  static void Fields(auto& m, auto& io) {
    io(m.index, m.topic_id, m.replicas, m.isr, m.removing_replicas, m.adding_replicas, m.leader,
       m.leader_epoch, m.partition_epoch);
    io.Since(1, m.directories);
  }
};

template <bool kFenced>
struct FencingRecord {
  static constexpr RecordType kType{kFenced ? 7 : 8, 0};

  int32_t broker_id = 0;
  int64_t broker_epoch = 0;

  static void Fields(auto& m, auto& io) { io(m.broker_id, m.broker_epoch); }
};

struct DelegationTokenRecord {
  static constexpr RecordType kType{10, 0};

  std::string owner;
  std::string requester;
  std::vector<std::string> renewers;
  int64_t issue_ms = 0;
  int64_t max_ms = 0;
  int64_t expiration_ms = 0;
  std::string token_id;

  static void Fields(auto& m, auto& io) {
    io(m.owner, m.requester, m.renewers, m.issue_ms, m.max_ms, m.expiration_ms, m.token_id);
  }
};

struct RemoveDelegationTokenRecord {
  static constexpr RecordType kType{26, 0};

  std::string token_id;

  static void Fields(auto& m, auto& io) { io(m.token_id); }
};

struct ZkMigrationStateRecord {
  static constexpr RecordType kType{21, 0};

  int8_t state = 0;

  static void Fields(auto& m, auto& io) { io(m.state); }
};

// Begins, ends or aborts a metadata transaction.
template <uint32_t kKey>
struct TransactionRecord {
  static constexpr RecordType kType{kKey, 0};

  std::optional<std::string> comment;

  static void Fields(auto& /*m*/, auto& /*io*/) {}
  static void Tags(auto& m, auto tag) { tag(0, m.comment); }
};
using BeginTransactionRecord = TransactionRecord<23>;
using EndTransactionRecord = TransactionRecord<24>;
using AbortTransactionRecord = TransactionRecord<25>;

struct RegisterControllerRecord {
  static constexpr RecordType kType{27, 0};

  int32_t controller_id = 0;
  Uuid incarnation_id;
  bool is_zk_migration_ready = false;
  std::vector<BrokerListener> listeners;
  std::vector<FeatureRange> features;

  static void Fields(auto& m, auto& io) {
    io(m.controller_id, m.incarnation_id, m.is_zk_migration_ready, m.listeners, m.features);
  }
};

struct UnregisterControllerRecord {
  static constexpr RecordType kType{29, 0};

  int32_t controller_id = 0;

  static void Fields(auto& m, auto& io) { io(m.controller_id); }
};

struct ClearElrRecord {
  static constexpr RecordType kType{28, 0};

  std::string topic_name;  // empty: all topics

  static void Fields(auto& m, auto& io) { io(m.topic_name); }
};

// A LeaderChange control record is decoded as a NoOpRecord.
using KraftRecord =
    std::variant<NoOpRecord, AnyRegisterBrokerRecord, UnregisterBrokerRecord, AnyBrokerChangeRecord,
                 FencingRecord<true>, FencingRecord<false>, TopicRecord, RemoveTopicRecord,
                 AnyPartitionRecord, PartitionChangeRecord, ClearElrRecord, ConfigRecord,
                 ClientQuotaRecord, AccessControlEntryRecord, RemoveAccessControlEntryRecord,
                 UserScramCredentialRecord, RemoveUserScramCredentialRecord, FeatureLevelRecord,
                 ProducerIdsRecord, DelegationTokenRecord, RemoveDelegationTokenRecord,
                 ZkMigrationStateRecord, BeginTransactionRecord, EndTransactionRecord,
                 AbortTransactionRecord, RegisterControllerRecord, UnregisterControllerRecord,
                 SnapshotHeaderRecord, SnapshotFooterRecord, KraftVersionRecord, VotersRecord>;

// Returns Unimplemented for an unknown type, version or tagged field, and DataLoss for a malformed
// record.
absl::StatusOr<KraftRecord> DecodeKraftRecord(const RecordView& record, bool is_control);

}  // namespace kvorum::kafka
