#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "client/cached_settings.h"
#include "client/cached_things.h"
#include "client/entity_hash.h"
#include "kvorum/v1/record.pb.h"

namespace kvorum::client {

inline std::vector<int32_t> ToVector(const google::protobuf::RepeatedField<int32_t>& ids) {
  return {ids.begin(), ids.end()};
}

// Copies the fields that both partition records have.
template <typename Record>
void SetState(const Record& record, CachedPartition& partition) {
  partition.isr = ToVector(record.isr());
  partition.adding_replicas = ToVector(record.adding_replicas());
  partition.removing_replicas = ToVector(record.removing_replicas());
  partition.eligible_leader_replicas = ToVector(record.eligible_leader_replicas());
  partition.last_known_elr = ToVector(record.last_known_elr());
  partition.leader = record.leader();
  partition.leader_epoch = record.leader_epoch();
  partition.partition_epoch = record.partition_epoch();
  partition.leader_recovery_state = record.leader_recovery_state();
}

// The ToCached overloads convert a record that describes a whole entity.
inline CachedBroker ToCached(const v1::RegisterBrokerRecord& record) {
  CachedBroker broker;
  broker.epoch = record.broker_epoch();
  broker.incarnation_id = record.incarnation_id();
  broker.endpoints.assign(record.endpoints().begin(), record.endpoints().end());
  broker.rack = record.rack();
  broker.features.assign(record.features().begin(), record.features().end());
  broker.fenced = record.fenced();
  broker.in_controlled_shutdown = record.in_controlled_shutdown();
  broker.drained = record.drained();
  broker.log_dirs.assign(record.log_dirs().begin(), record.log_dirs().end());
  broker.offline_log_dirs.assign(record.offline_log_dirs().begin(),
                                 record.offline_log_dirs().end());
  return broker;
}

inline CachedTopic ToCached(const v1::TopicRecord& record) {
  CachedTopic topic;
  topic.id = record.topic_id();
  topic.name = record.name();
  topic.exclusive = record.exclusive();
  topic.min_insync_replicas = std::max(record.min_insync_replicas(), 1);
  return topic;
}

inline CachedPartition ToCached(const v1::PartitionRecord& record) {
  CachedPartition partition;
  partition.replicas = ToVector(record.replicas());
  SetState(record, partition);
  return partition;
}

inline CachedEntry ToCached(const v1::EntryRecord& record) {
  CachedEntry entry;
  entry.value = record.value();
  entry.version = record.version();
  entry.session_id = record.session_id();
  entry.lock_number = record.lock_number();
  entry.created_version = record.created_version() == 0 ? entry.version : record.created_version();
  entry.write_count = record.rewrite_count() + 1;
  entry.created_ms = record.created_ms();
  entry.modified_ms = record.modified_ms();
  entry.expires = record.expires_at() != 0;
  if (record.has_owner()) {
    entry.owner = record.owner();
  }
  return entry;
}

// The digest of a metadata copy is the sum of the hashes of its entities. Updating it costs time
// proportional to the change, and both ends of a stream can compare their copies with it.

inline uint64_t HashBroker(int32_t id, const CachedBroker& broker) {
  EntityHash hash('b');
  hash.Add(int64_t{id}).Add(broker.epoch).Add(broker.incarnation_id).Add(broker.rack);
  hash.Add(int64_t{broker.fenced}).Add(int64_t{broker.in_controlled_shutdown});
  hash.Add(int64_t{broker.drained});
  for (const std::vector<std::string>* dirs : {&broker.log_dirs, &broker.offline_log_dirs}) {
    hash.Add(static_cast<int64_t>(dirs->size()));
    for (const std::string& dir : *dirs) {
      hash.Add(dir);
    }
  }
  for (const v1::Endpoint& endpoint : broker.endpoints) {
    hash.Add(endpoint.name()).Add(endpoint.host()).Add(int64_t{endpoint.port()});
  }
  for (const v1::SupportedFeature& feature : broker.features) {
    hash.Add(feature.name()).Add(int64_t{feature.min_level()}).Add(int64_t{feature.max_level()});
  }
  return hash.Finish();
}

inline uint64_t HashTopic(const CachedTopic& topic) {
  return EntityHash('t')
      .Add(topic.id)
      .Add(topic.name)
      .Add(int64_t{topic.min_insync_replicas})
      .Finish();
}

inline uint64_t HashPartition(const std::string& topic_id, int32_t index,
                              const CachedPartition& p) {
  EntityHash hash('p');
  hash.Add(topic_id).Add(int64_t{index}).Add(p.replicas).Add(p.isr).Add(int64_t{p.leader});
  hash.Add(int64_t{p.leader_epoch}).Add(int64_t{p.partition_epoch});
  hash.Add(int64_t{p.leader_recovery_state}).Add(p.adding_replicas).Add(p.removing_replicas);
  hash.Add(p.eligible_leader_replicas).Add(p.last_known_elr);
  return hash.Finish();
}

using EntryName = std::pair<std::string, std::string>;  // namespace and key

inline uint64_t HashEntry(const EntryName& name, const CachedEntry& entry) {
  EntityHash hash('e');
  hash.Add(name.first).Add(name.second).Add(entry.value).Add(entry.version);
  if (entry.owner.has_value()) {
    hash.Add(int64_t{entry.owner->broker_id()}).Add(entry.owner->broker_epoch());
  }
  return hash.Finish();
}

template <typename Record>
CachedSettings::ConfigKey KeyOf(const Record& record) {
  return {record.resource_type(), record.resource_name(), record.name()};
}

inline const std::string& ValueOf(const v1::ConfigRecord& record) {
  return record.has_secret() ? record.secret() : record.value();
}

inline uint64_t HashConfig(const CachedSettings::ConfigKey& key, const std::string& value) {
  EntityHash hash('c');
  hash.Add(int64_t{std::get<0>(key)}).Add(std::get<1>(key)).Add(std::get<2>(key)).Add(value);
  return hash.Finish();
}

inline uint64_t HashQuota(const std::string& entity, const std::string& key, double value) {
  EntityHash hash('q');
  hash.Add(entity).Add(key).Add(std::bit_cast<int64_t>(value));
  return hash.Finish();
}

inline uint64_t HashAcl(const std::string& id, const v1::AclBinding& binding) {
  return EntityHash('a').Add(id).Add(binding.SerializeAsString()).Finish();
}

inline uint64_t HashCredential(const v1::UserScramCredentialRecord& record) {
  return EntityHash('s').Add(record.SerializeAsString()).Finish();
}

inline uint64_t HashFeature(const std::string& name, int32_t level) {
  return EntityHash('f').Add(name).Add(int64_t{level}).Finish();
}

inline uint64_t HashProducerIds(int64_t next) {
  return next == 0 ? 0 : EntityHash('i').Add(next).Finish();
}

// Returns a key that is equal for equal entities, because their parts are ordered by type.
template <typename Record>
std::string QuotaEntityOf(const Record& record) {
  v1::RemoveClientQuotaRecord entity;
  *entity.mutable_entity() = record.entity();
  return entity.SerializeAsString();
}

// Returns the contribution of `record` to the digest. It must be a record type that occurs in a
// stream's snapshot.
inline uint64_t DigestOf(const v1::MetadataRecord& record) {
  switch (record.record_case()) {
    case v1::MetadataRecord::kRegisterBroker:
      return HashBroker(record.register_broker().broker_id(), ToCached(record.register_broker()));
    case v1::MetadataRecord::kTopic:
      return HashTopic(ToCached(record.topic()));
    case v1::MetadataRecord::kPartition:
      return HashPartition(record.partition().topic_id(), record.partition().partition_index(),
                           ToCached(record.partition()));
    case v1::MetadataRecord::kEntry:
      return HashEntry({record.entry().namespace_(), record.entry().key()},
                       ToCached(record.entry()));
    case v1::MetadataRecord::kConfig:
      return HashConfig(KeyOf(record.config()), ValueOf(record.config()));
    case v1::MetadataRecord::kClientQuota:
      return HashQuota(QuotaEntityOf(record.client_quota()), record.client_quota().key(),
                       record.client_quota().value());
    case v1::MetadataRecord::kAccessControlEntry:
      return HashAcl(record.access_control_entry().id(), record.access_control_entry().binding());
    case v1::MetadataRecord::kUserScramCredential:
      return HashCredential(record.user_scram_credential());
    case v1::MetadataRecord::kFeatureLevel:
      return HashFeature(record.feature_level().name(), record.feature_level().level());
    case v1::MetadataRecord::kProducerIds:
      return HashProducerIds(record.producer_ids().next_producer_id());
    default:
      // An entity that one record sets completely needs no hash function of its own.
      return EntityHash('r').Add(record.SerializeAsString()).Finish();
  }
}

}  // namespace kvorum::client
