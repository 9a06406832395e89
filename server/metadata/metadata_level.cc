#include "server/metadata/metadata_level.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/base/errors.h"
#include "server/base/overloaded.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/topics/election_rules.h"

namespace kvorum {
namespace {

int32_t LevelOfEntry(const v1::EntryRecord& entry) {
  if (HasStats(entry) || entry.expires_at() != 0 || entry.value().size() > kMaxSmallValueBytes) {
    return kStoreLevel;
  }
  if (!entry.session_id().empty()) {
    return kSessionsLevel;
  }
  return entry.namespace_().empty() && !entry.has_owner() ? kFirstLevel : kSettingsLevel;
}

int32_t LevelOfRegistration(const v1::RegisterBrokerRecord& broker) {
  if (!broker.topics().empty() || !broker.name().empty()) {
    return kServicesLevel;
  }
  for (const v1::Endpoint& endpoint : broker.endpoints()) {
    if (endpoint.has_security_protocol()) {
      return kKafkaLevel;
    }
  }
  if (broker.has_cordoned_log_dirs()) {
    return kKafkaLevel;
  }
  return broker.features().empty() ? kFirstLevel : kSettingsLevel;
}

int32_t LevelOfBalance(const v1::BalanceRecord& state) {
  const bool has_requested_rate =
      std::any_of(state.moves().begin(), state.moves().end(),
                  [](const auto& move) { return move.requested_rate() != 0; });
  return has_requested_rate || state.has_outcome() || state.settings().has_excluded_topics()
             ? kBalanceOutcomeLevel
             : kBalanceLevel;
}

// Of a partition, or a change of one.
template <typename Record>
int32_t LevelOfMove(const Record& record) {
  const auto& removing = record.removing_replicas();
  const bool is_replaced = std::any_of(
      record.adding_replicas().begin(), record.adding_replicas().end(), [&removing](int32_t id) {
        return std::find(removing.begin(), removing.end(), id) != removing.end();
      });
  return is_replaced ? kMovesLevel : kFirstLevel;
}

int32_t LevelOfMoves(const TopicsImage& topics) {
  int32_t level = kFirstLevel;
  for (const auto& [id, nothing] : topics.With(PartitionTrait::kReassigning)) {
    for (const auto& [index, partition] : topics.Find(id)->partitions) {
      if (partition.is_reassigning()) {
        level = std::max(level, LevelOfMove(partition.ToRecord(id, index)));
      }
    }
  }
  return level;
}

int32_t LevelOfLease(const v1::LeaseRecord& lease) {
  if (lease.capacity() != 0) {
    return kPlacementLevel;
  }
  return lease.reports_progress() || lease.stopping() || !lease.principal().empty() ? kServicesLevel
                                                                                    : kClaimsLevel;
}

int32_t LevelOfConfig(const v1::ConfigRecord& config) {
  if (config.resource_type() == v1::CONFIG_RESOURCE_TYPE_TOPIC &&
      IsExclusiveTopicKey(config.name())) {
    return config.name() == kLevellingDelay ? kServicesLevel : kPlacementLevel;
  }
  return config.has_secret() ? kSecretsLevel : kSettingsLevel;
}

int32_t LevelOfExclusiveTopics(const TopicsImage& topics) {
  for (const auto& [id, nothing] : topics.exclusive) {
    for (const auto& [index, partition] : topics.Find(id)->partitions) {
      if (partition.is_reassigning()) {
        return kServicesLevel;
      }
    }
  }
  return topics.exclusive.empty() ? kFirstLevel : kClaimsLevel;
}

int32_t LevelOfOfflinePartitions(const TopicsImage& topics) {
  for (const auto& [id, nothing] : topics.With(PartitionTrait::kLeaderless)) {
    for (const auto& [index, partition] : topics.Find(id)->partitions) {
      if ((partition.leader == kNoLeader && !partition.isr.empty()) ||
          std::any_of(partition.directories.begin(), partition.directories.end(),
                      IsEmptyReplicaMark)) {
        return kElectionRulesLevel;
      }
    }
  }
  return kFirstLevel;
}

int32_t LevelOfConfigs(const ConfigsImage& configs) {
  constexpr auto kBroker = v1::CONFIG_RESOURCE_TYPE_BROKER;
  int32_t level = kFirstLevel;
  for (const auto& [key, config] : configs.configs) {
    if (key.type == kBroker && !key.resource.empty() && key.name == kMinInsyncReplicas) {
      level = std::max<int32_t>(level, kElectionRulesLevel);
    }
    level = std::max(level, LevelOfConfig(*config));
  }
  return level;
}

int32_t LevelOfBinding(const v1::AclBinding& binding) {
  if (binding.operation() == v1::ACL_OPERATION_TWO_PHASE_COMMIT) {
    return kTwoPhaseCommitLevel;
  }
  return binding.resource_type() == v1::ACL_RESOURCE_TYPE_ENTRY ? kEntryAclsLevel : kSettingsLevel;
}

int32_t LevelOfAcls(const AclsImage& acls) {
  // A lower level could store ranges, but they would stop matching.
  int32_t level = acls.matches_ranges && acls.range_count > 0 ? kAclRangesLevel : kFirstLevel;
  for (const auto& [id, record] : acls.by_id) {
    level = std::max(level, LevelOfBinding(record->binding()));
  }
  return level;
}

// Of the first record that makes `image`: most domains have one level.
template <Domain Image>
int32_t LevelOfFirst(const Image& image) {
  typename Image::Cursor records = image.Records();
  v1::MetadataRecord record;
  return records.Next(record) ? MinMetadataLevel(record) : kMinMetadataLevel;
}

template <Domain Image>
int32_t LevelOfAll(const Image& image) {
  int32_t level = kMinMetadataLevel;
  typename Image::Cursor records = image.Records();
  for (v1::MetadataRecord record; records.Next(record); record.Clear()) {
    level = std::max(level, MinMetadataLevel(record));
  }
  return level;
}

}  // namespace

int32_t MinMetadataLevel(const v1::MetadataRecord& record) {
  switch (record.record_case()) {
    case v1::MetadataRecord::kRegisterBroker:
      return LevelOfRegistration(record.register_broker());
    case v1::MetadataRecord::kBrokerRegistrationChange:
      return record.broker_registration_change().has_cordoned_log_dirs() ||
                     !record.broker_registration_change().log_dirs().empty()
                 ? kKafkaLevel
                 : kFirstLevel;
    case v1::MetadataRecord::kTopic:
      return record.topic().exclusive() ? kClaimsLevel : kFirstLevel;
    case v1::MetadataRecord::kPartition:
      if (!record.partition().only_directories().empty()) {
        return kKafkaHintsLevel;
      }
      return record.partition().directories().empty() ? LevelOfMove(record.partition())
                                                      : kKafkaLevel;
    case v1::MetadataRecord::kPartitionChange:
      if (record.partition_change().unchanged_fields() != 0 ||
          !record.partition_change().only_directories().empty()) {
        return kKafkaHintsLevel;
      }
      return record.partition_change().leader_epoch_raised() ||
                     !record.partition_change().directories().empty()
                 ? kKafkaLevel
                 : LevelOfMove(record.partition_change());
    case v1::MetadataRecord::kKafkaCluster:
      return record.kafka_cluster().epoch() == 0 && record.kafka_cluster().kraft_voters().empty()
                 ? kKafkaLevel
                 : kKafkaEpochLevel;
    case v1::MetadataRecord::kBalance:
      return LevelOfBalance(record.balance());
    case v1::MetadataRecord::kRemoveAccessControlEntry:
      return record.remove_access_control_entry().was_of_entries() ? kKafkaLevel : kSettingsLevel;
    case v1::MetadataRecord::kConfig:
      return LevelOfConfig(record.config());
    case v1::MetadataRecord::kLease:
      return LevelOfLease(record.lease());
    case v1::MetadataRecord::kRemoveConfig:
      return record.remove_config().was_secret() ? kSecretsLevel : kSettingsLevel;
    case v1::MetadataRecord::kAccessControlEntry:
      return LevelOfBinding(record.access_control_entry().binding());
    case v1::MetadataRecord::kEntry:
      return LevelOfEntry(record.entry());
    case v1::MetadataRecord::kRemoveEntry:
      return record.remove_entry().namespace_().empty() ? kFirstLevel : kSettingsLevel;
    case v1::MetadataRecord::kFeatureLevel:
      // The level itself can always be told, or it could never be raised.
      return record.feature_level().name() == kMetadataVersionFeature ? kFirstLevel
                                                                      : kSettingsLevel;
    case v1::MetadataRecord::kCompletedRequest:
      return record.completed_request().principal().empty() &&
                     record.completed_request().address().empty()
                 ? kFirstLevel
                 : kRequestOwnersLevel;
    case v1::MetadataRecord::kExpireRequests:
      return record.expire_requests().evictions().empty() ? kFirstLevel : kRequestOwnersLevel;
    case v1::MetadataRecord::kWriteReason:
      if (record.write_reason().has_outcome()) {
        return kTenantsLevel;
      }
      return record.write_reason().principal().empty() && record.write_reason().address().empty()
                 ? kReasonsLevel
                 : kCallersLevel;
    default:
      return TraitsOf(record.record_case()).since;
  }
}

int32_t LevelFrom(const v1::MetadataRecord& record, int32_t level) {
  return record.has_feature_level() && record.feature_level().name() == kMetadataVersionFeature
             ? record.feature_level().level()
             : level;
}

absl::Status CheckLevelAllows(const std::vector<v1::MetadataRecord>& records, int32_t level) {
  for (const v1::MetadataRecord& record : records) {
    level = LevelFrom(record, level);
    if (const int32_t needed = MinMetadataLevel(record); needed > level) {
      return MakeError(
          ErrorReason::UNSUPPORTED_VERSION,
          fmt::format("the request needs {} {} but {} is finalized; upgrade all controllers and "
                      "brokers, then the feature",
                      kMetadataVersionFeature, needed, level));
    }
  }
  return absl::OkStatus();
}

int32_t MetadataLevelInUse(const MetadataImage& image) {
  int32_t level = kMinMetadataLevel;
  const auto add = [&level](int32_t in_use) { level = std::max(level, in_use); };
  const Overloaded visit{
      [&](const auto& domain) { add(LevelOfFirst(domain)); },
      [](const RequestsImage&) {},  // a downgrade drops their owners
      [&](const FeaturesImage& features) { add(LevelOfAll(features)); },
      [&](const KafkaImage& kafka) {
        add(LevelOfAll(kafka));
        add(kafka.is_enabled() || kafka.stalled == nullptr ? kFirstLevel : kClaimsLevel);
      },
      [&](const BrokersImage& brokers) { add(LevelOfAll(brokers)); },
      [&](const ClaimsImage& claims) {
        add(LevelOfFirst(claims));
        for (const auto& [epoch, lease] : claims.leases) {
          add(LevelOfLease(*lease));
        }
      },
      [&](const TopicsImage& topics) {
        add(LevelOfExclusiveTopics(topics));
        add(LevelOfMoves(topics));
        add(LevelOfOfflinePartitions(topics));
      },
      [&](const ConfigsImage& configs) { add(LevelOfConfigs(configs)); },
      [&](const AclsImage& acls) { add(LevelOfAcls(acls)); },
      [&](const EntriesImage& entries) {
        add(entries.HasMoreThanPlain() ? kSettingsLevel : kFirstLevel);
        add(entries.large_count > 0 || !entries.expiring.empty() ? kStoreLevel : kFirstLevel);
      },
      [&](const StoreImage& store) { add(store.limits.empty() ? kFirstLevel : kStoreLevel); },
  };
  std::apply([&](const auto&... images) { (visit(*images), ...); }, image.images());
  return level;
}

}  // namespace kvorum
