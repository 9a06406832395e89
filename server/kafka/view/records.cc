#include "server/kafka/view/records.h"

#include <optional>
#include <string>
#include <vector>

#include "server/kafka/view/names.h"
#include "server/kafka/wire/metadata_records.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/kafka_features.h"

namespace kvorum::kafka {
namespace {

// Replay has checked every id in a committed record.
Uuid IdOf(const std::string& bytes) { return Uuid::FromBytes(bytes).value(); }

std::vector<int32_t> BrokerIds(const google::protobuf::RepeatedField<int32_t>& ids) {
  return {ids.begin(), ids.end()};
}

// Kafka's id for a replica whose broker chooses the directory. The zero id and an empty list also
// count as online, but a broker with an offline directory refuses to create such a replica.
constexpr Uuid kUnassignedLogDir{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}};

std::vector<Uuid> DirectoryIdsOf(const google::protobuf::RepeatedPtrField<std::string>& ids) {
  std::vector<Uuid> directories;
  for (const std::string& id : ids) {
    directories.push_back(id.empty() ? kUnassignedLogDir : IdOf(id));
  }
  return directories;
}

// Replaces "unassigned" with the ids in `hints`, which is a value of `only_directories`.
void ApplyOnlyDirectories(std::string_view hints, std::vector<Uuid>& directories) {
  for (size_t i = 0; i < directories.size() && i * Uuid::kBytes < hints.size(); ++i) {
    const Uuid only =
        Uuid::FromBytes(hints.substr(i * Uuid::kBytes, Uuid::kBytes)).value_or(Uuid());
    if (directories[i] == kUnassignedLogDir && !only.is_zero()) {
      directories[i] = only;
    }
  }
}

// Kafka lists only the online directories, and reads an empty list in a change as "unchanged". So a
// broker without any keeps all of them, which is harmless because it is fenced.
template <typename Record>
std::vector<Uuid> OnlineLogDirs(const Record& in) {
  std::vector<Uuid> online = DirectoryIdsOf(in.log_dirs());
  if (in.offline_log_dirs_size() < in.log_dirs_size()) {
    for (const std::string& offline : in.offline_log_dirs()) {
      std::erase(online, IdOf(offline));
    }
  }
  return online;
}

template <typename Record>
std::optional<std::vector<Uuid>> CordonedLogDirs(const Record& in) {
  return in.has_cordoned_log_dirs() ? std::optional(DirectoryIdsOf(in.cordoned_log_dirs().ids()))
                                    : std::nullopt;
}

// Each overload returns Kafka's record, or nullopt if brokers must not see this one.

std::optional<RegisterBrokerRecord> Translate(const v1::RegisterBrokerRecord& in) {
  RegisterBrokerRecord out{.broker_id = in.broker_id(),
                           .incarnation_id = IdOf(in.incarnation_id()),
                           .broker_epoch = in.broker_epoch(),
                           .fenced = in.fenced(),
                           .in_controlled_shutdown = in.in_controlled_shutdown()};
  for (const v1::Endpoint& endpoint : in.endpoints()) {
    out.listeners.push_back({endpoint.name(), endpoint.host(),
                             static_cast<uint16_t>(endpoint.port()),
                             static_cast<int16_t>(endpoint.security_protocol())});
  }
  for (const v1::SupportedFeature& feature : in.features()) {
    if (const auto name = ToKafkaFeatureName(feature.name())) {
      out.features.push_back({std::string(*name), static_cast<int16_t>(feature.min_level()),
                              static_cast<int16_t>(feature.max_level())});
    }
  }
  if (!in.rack().empty()) {
    out.rack = in.rack();
  }
  out.log_dirs = OnlineLogDirs(in);
  out.cordoned_log_dirs = CordonedLogDirs(in);
  return out;
}

std::optional<UnregisterBrokerRecord> Translate(const v1::UnregisterBrokerRecord& in) {
  return {{in.broker_id(), in.broker_epoch()}};
}

std::optional<BrokerRegistrationChangeRecord> Translate(
    const v1::BrokerRegistrationChangeRecord& in) {
  BrokerRegistrationChangeRecord out{in.broker_id(), in.broker_epoch()};
  out.fenced = in.fenced() ? 1 : -1;
  if (in.in_controlled_shutdown()) {
    out.in_controlled_shutdown = 1;
  }
  if (!in.log_dirs().empty()) {
    out.log_dirs = OnlineLogDirs(in);
  }
  out.cordoned_log_dirs = CordonedLogDirs(in);
  return out;
}

std::optional<TopicRecord> Translate(const v1::TopicRecord& in) {
  return {{in.name(), IdOf(in.topic_id())}};
}

std::optional<RemoveTopicRecord> Translate(const v1::RemoveTopicRecord& in) {
  return {{IdOf(in.topic_id())}};
}

std::optional<PartitionRecord> Translate(const v1::PartitionRecord& in) {
  PartitionRecord out{.index = in.partition_index(),
                      .topic_id = IdOf(in.topic_id()),
                      .replicas = BrokerIds(in.replicas()),
                      .isr = BrokerIds(in.isr()),
                      .removing_replicas = BrokerIds(in.removing_replicas()),
                      .adding_replicas = BrokerIds(in.adding_replicas()),
                      .leader = in.leader(),
                      .leader_epoch = in.leader_epoch(),
                      .partition_epoch = in.partition_epoch(),
                      .directories = DirectoryIdsOf(in.directories())};
  out.directories.resize(out.replicas.size(), kUnassignedLogDir);
  ApplyOnlyDirectories(in.only_directories(), out.directories);
  if (in.leader_recovery_state() != v1::LEADER_RECOVERY_STATE_RECOVERED) {
    out.leader_recovery_state = static_cast<int8_t>(in.leader_recovery_state());
  }
  if (!in.eligible_leader_replicas().empty()) {
    out.eligible_leader_replicas = BrokerIds(in.eligible_leader_replicas());
  }
  if (!in.last_known_elr().empty()) {
    out.last_known_elr = BrokerIds(in.last_known_elr());
  }
  return out;
}

std::optional<PartitionChangeRecord> Translate(const v1::PartitionChangeRecord& in) {
  using Change = v1::PartitionChangeRecord;
  const auto is_sent = [&in](Change::Field field) {
    return (in.unchanged_fields() & static_cast<uint32_t>(field)) == 0;
  };
  const auto list = [&](Change::Field field, const auto& ids) {
    return is_sent(field) ? std::optional(BrokerIds(ids)) : std::nullopt;
  };
  PartitionChangeRecord out{
      .index = in.partition_index(),
      .topic_id = IdOf(in.topic_id()),
      .isr = list(Change::FIELD_ISR, in.isr()),
      .removing_replicas = list(Change::FIELD_REMOVING_REPLICAS, in.removing_replicas()),
      .adding_replicas = list(Change::FIELD_ADDING_REPLICAS, in.adding_replicas()),
      .eligible_leader_replicas =
          list(Change::FIELD_ELIGIBLE_LEADER_REPLICAS, in.eligible_leader_replicas()),
      .last_known_elr = list(Change::FIELD_LAST_KNOWN_ELR, in.last_known_elr())};
  if (is_sent(Change::FIELD_LEADER_RECOVERY_STATE)) {
    out.leader_recovery_state = static_cast<int8_t>(in.leader_recovery_state());
  }
  if (in.leader_epoch_raised()) {
    out.leader = in.leader();
  }
  if (!in.replicas().empty()) {
    out.replicas = BrokerIds(in.replicas());
    out.directories.emplace(out.replicas->size(), kUnassignedLogDir);
  }
  if (!in.directories().empty()) {
    out.directories = DirectoryIdsOf(in.directories());
  }
  if (out.directories.has_value()) {
    ApplyOnlyDirectories(in.only_directories(), *out.directories);
  }
  return out;
}

std::optional<ConfigRecord> Translate(const v1::ConfigRecord& in) {
  if (in.name() == kUnfenceEnable) {
    return std::nullopt;  // only the controllers read this config
  }
  return {{ToKafka(kResourceTypes, in.resource_type()), in.resource_name(), in.name(),
           in.has_secret() ? in.secret() : in.value()}};
}

std::optional<ConfigRecord> Translate(const v1::RemoveConfigRecord& in) {
  if (in.name() == kUnfenceEnable) {
    return std::nullopt;
  }
  return {
      {ToKafka(kResourceTypes, in.resource_type()), in.resource_name(), in.name(), std::nullopt}};
}

template <typename Record>
std::vector<QuotaEntityPart> EntityParts(const Record& in) {
  std::vector<QuotaEntityPart> parts;
  for (const v1::QuotaEntity& part : in.entity()) {
    parts.push_back({std::string(ToKafka(kQuotaEntityTypes, part.type())),
                     part.has_name() ? std::optional(part.name()) : std::nullopt});
  }
  return parts;
}

std::optional<ClientQuotaRecord> Translate(const v1::ClientQuotaRecord& in) {
  return {{.entity = EntityParts(in), .key = in.key(), .value = in.value()}};
}

std::optional<ClientQuotaRecord> Translate(const v1::RemoveClientQuotaRecord& in) {
  return {{.entity = EntityParts(in), .key = in.key(), .remove = true}};
}

std::optional<AccessControlEntryRecord> Translate(const v1::AccessControlEntryRecord& in) {
  const v1::AclBinding& acl = in.binding();
  if (acl.resource_type() == v1::ACL_RESOURCE_TYPE_ENTRY) {
    return std::nullopt;
  }
  return {{IdOf(in.id()), static_cast<int8_t>(acl.resource_type()), acl.resource_name(),
           static_cast<int8_t>(acl.pattern_type()), acl.principal(), acl.host(),
           static_cast<int8_t>(acl.operation()), static_cast<int8_t>(acl.permission())}};
}

std::optional<RemoveAccessControlEntryRecord> Translate(
    const v1::RemoveAccessControlEntryRecord& in) {
  if (in.was_of_entries()) {
    return std::nullopt;  // a broker counts the removal of an unknown ACL as a fault
  }
  return {{IdOf(in.id())}};
}

std::optional<UserScramCredentialRecord> Translate(const v1::UserScramCredentialRecord& in) {
  return {{in.user(),
           static_cast<int8_t>(in.mechanism()),
           {in.salt()},
           {in.stored_key()},
           {in.server_key()},
           in.iterations()}};
}

std::optional<RemoveUserScramCredentialRecord> Translate(
    const v1::RemoveUserScramCredentialRecord& in) {
  return {{in.user(), static_cast<int8_t>(in.mechanism())}};
}

std::optional<FeatureLevelRecord> Translate(const v1::FeatureLevelRecord& in) {
  const auto name = ToKafkaFeatureName(in.name());
  if (!name.has_value()) {
    return std::nullopt;
  }
  return {{std::string(*name), static_cast<int16_t>(in.level())}};
}

std::optional<ProducerIdsRecord> Translate(const v1::ProducerIdsRecord& in) {
  return {{in.broker_id(), in.broker_epoch(), in.next_producer_id()}};
}

std::optional<VotersRecord> Translate(const v1::KafkaQuorumRecord& in) {
  VotersRecord out;
  for (const v1::KafkaVoter& voter : in.voters()) {
    out.voters.push_back(
        {.id = voter.node_id(),
         .directory_id = IdOf(voter.directory_id()),
         .listeners = {{in.listener_name(), voter.host(), static_cast<uint16_t>(voter.port())}},
         .kraft_versions = {0, 1}});
  }
  return out;
}

}  // namespace

bool AddKafkaRecord(const v1::MetadataRecord& record, BatchBuilder& batch) {
  return VisitRecord(record, [&batch](const auto& inner) {
    if constexpr (requires { Translate(inner); }) {
      if (const auto translated = Translate(inner)) {
        batch.Add(*translated);
        return true;
      }
    }
    return false;
  });
}

}  // namespace kvorum::kafka
