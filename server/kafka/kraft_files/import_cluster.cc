// Translates KRaft's features, brokers, topics and producer ids.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "server/kafka/kraft_files/import_builder.h"
#include "server/kafka/kraft_files/move_rules.h"
#include "server/kafka/properties/findings.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/kafka_features.h"
#include "server/metadata/metadata_level.h"
#include "server/metadata/topics/topic_names.h"

namespace kvorum::kafka {
namespace {

// Like the zero id, it means that the replica's directory is not known yet.
constexpr Uuid kUnassignedDirectory{{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}};

void AddFeatureLevel(std::string_view name, int32_t level, ImportBuilder& builder) {
  v1::MetadataRecord record;
  record.mutable_feature_level()->set_name(std::string(name));
  record.mutable_feature_level()->set_level(level);
  builder.Add(record);
}

void ImportFeatures(ImportBuilder& builder) {
  const auto& features = builder.log.state.features;
  AddFeatureLevel(kMetadataVersionFeature, kMaxMetadataLevel, builder);
  if (!features.contains(kMetadataVersionFeature)) {
    AddObstacle(builder.report, "The log has no metadata.version, so it never had a leader.",
                "Name the directories of the controllers that served the cluster.");
  }
  for (const auto& [name, level] : features) {
    const KafkaFeature* feature = FindKafkaFeature(FromKafkaFeatureName(name));
    if (name == kKraftVersionFeature) {
      continue;  // Kafka ignores this record too; the control records hold that version
    }
    if (feature == nullptr || level > feature->max_level() || name == kKafkaVersionFeature) {
      AddObstacle(
          builder.report,
          fmt::format("Kvorum does not support level {} of feature {}.", level, ShownText(name)),
          "Downgrade it with kafka-features, or use a newer release of Kvorum.");
    } else if (level < feature->min_level) {
      AddObstacle(
          builder.report,
          fmt::format("Feature {} has level {}, but Kvorum needs {} or more.", name, level,
                      feature->min_level),
          fmt::format("Run `kafka-features upgrade --feature {}={}`.", name, feature->min_level));
    } else {
      AddFeatureLevel(feature->name, level, builder);
    }
  }
  // Its generation is none, so only a take-over opens the listener.
  v1::MetadataRecord record;
  record.mutable_kafka_cluster()->set_listener_name(builder.properties.listener_name);
  builder.Add(record);
  MergeSpans(builder.log.epochs, *record.mutable_kafka_history()->mutable_epochs());
  builder.Add(record);
}

v1::RegisterBrokerRecord ToBrokerRecord(const RegisterBrokerRecord& in) {
  v1::RegisterBrokerRecord out;
  out.set_broker_id(in.broker_id);
  out.set_incarnation_id(in.incarnation_id.ToBytes());
  out.set_broker_epoch(in.broker_epoch);
  out.set_rack(in.rack.value_or(""));
  out.set_fenced(in.fenced);
  out.set_in_controlled_shutdown(in.in_controlled_shutdown && !in.fenced);
  for (const BrokerListener& listener : in.listeners) {
    v1::Endpoint& endpoint = *out.add_endpoints();
    endpoint.set_name(listener.name);
    endpoint.set_host(listener.host);
    endpoint.set_port(listener.port);
    endpoint.set_security_protocol(listener.security_protocol);
  }
  for (const FeatureRange& range : in.features) {
    v1::SupportedFeature& feature = *out.add_features();
    feature.set_name(std::string(FromKafkaFeatureName(range.name)));
    feature.set_min_level(range.min_version);
    feature.set_max_level(range.max_version);
  }
  std::sort(out.mutable_features()->begin(), out.mutable_features()->end(),
            [](const auto& a, const auto& b) { return a.name() < b.name(); });
  for (const Uuid& dir : in.log_dirs.value_or(std::vector<Uuid>())) {
    out.add_log_dirs(dir.ToBytes());
  }
  if (in.cordoned_log_dirs.has_value()) {
    auto& cordoned = *out.mutable_cordoned_log_dirs();
    for (const Uuid& dir : *in.cordoned_log_dirs) {
      cordoned.add_ids(dir.ToBytes());
    }
  }
  return out;
}

void ImportBrokers(ImportBuilder& builder) {
  std::set<std::string> log_dirs;
  for (const auto& [id, broker] : builder.log.state.brokers) {
    v1::MetadataRecord record;
    *record.mutable_register_broker() = ToBrokerRecord(broker);
    std::string_view fault;
    for (const std::string& dir : record.register_broker().log_dirs()) {
      fault = log_dirs.insert(dir).second ? fault : "shares a log directory id with another";
    }
    if (broker.is_migrating_zk_broker) {
      fault = "is registered as a ZooKeeper broker";
    } else if (id < 0 || broker.incarnation_id.is_zero() || broker.broker_epoch < 0 ||
               broker.broker_epoch >= builder.log.end.offset.value()) {
      fault = "has an invalid registration";
    }
    if (fault.empty()) {
      builder.Add(record);
    } else {
      AddObstacle(builder.report, fmt::format("Broker {} {}.", id, fault),
                  "Restart the broker, or remove it with `kafka-cluster unregister`.");
    }
  }
}

// Returns the members of `part` in the order of `replicas`. Others come last, and make the
// partition invalid.
BrokerList InReplicaOrder(const std::vector<int32_t>& part, const BrokerList& replicas) {
  BrokerList list(part.begin(), part.end());
  std::sort(list.begin(), list.end(), [&replicas](BrokerId a, BrokerId b) {
    return std::find(replicas.begin(), replicas.end(), a) <
           std::find(replicas.begin(), replicas.end(), b);
  });
  return list;
}

// The only directory of a broker is not recorded, which keeps a partition small.
std::vector<Uuid> DirectoriesToRecord(const PartitionRecord& in, const KraftState& state) {
  std::vector<Uuid> directories = in.directories;
  for (size_t i = 0; i < std::min(directories.size(), in.replicas.size()); ++i) {
    const auto broker = state.brokers.find(in.replicas[i]);
    if (directories[i] == kUnassignedDirectory ||
        (broker != state.brokers.end() && broker->second.log_dirs == std::vector{directories[i]})) {
      directories[i] = Uuid();
    }
  }
  const bool is_unrecorded = std::all_of(directories.begin(), directories.end(),
                                         [](const Uuid& id) { return id.is_zero(); });
  return is_unrecorded ? std::vector<Uuid>() : directories;
}

Partition FromKraftPartition(const PartitionRecord& in, const KraftState& state) {
  Partition out;
  out.replicas = BrokerList(in.replicas.begin(), in.replicas.end());
  out.leader = BrokerId(in.leader);
  std::vector<int32_t> eligible = in.eligible_leader_replicas.value_or(std::vector<int32_t>());
  std::vector<int32_t> last_known = in.last_known_elr.value_or(std::vector<int32_t>());
  // A partition without a leader keeps at most one member in its ISR (metadata rule P7).
  if (out.leader == kNoLeader &&
      (in.isr.size() != 1 || state.features.contains(kKafkaElrFeature))) {
    eligible.insert(eligible.end(), in.isr.begin(), in.isr.end());
    last_known.insert(last_known.begin(), in.isr.begin(), in.isr.end());
    if (!last_known.empty() && Contains(out.replicas, BrokerId(last_known.front()))) {
      out.last_known_leader = BrokerId(last_known.front());
    }
  } else {
    out.isr = InReplicaOrder(in.isr, out.replicas);
  }
  // KRaft leaves a replica in the ELR when a reassignment removes it.
  std::erase_if(eligible, [&out](int32_t id) { return !Contains(out.replicas, BrokerId(id)); });
  out.elr = InReplicaOrder(eligible, out.replicas);
  out.adding = InReplicaOrder(in.adding_replicas, out.replicas);
  out.removing = InReplicaOrder(in.removing_replicas, out.replicas);
  out.leader_epoch = in.leader_epoch;
  out.partition_epoch = in.partition_epoch;
  out.leader_recovery_state = in.leader_recovery_state.value_or(0) == 0
                                  ? v1::LEADER_RECOVERY_STATE_RECOVERED
                                  : v1::LEADER_RECOVERY_STATE_RECOVERING;
  out.directories = DirectoriesToRecord(in, state);
  return out;
}

void ImportPartitions(const Uuid& id, const KraftState::Topic& topic, ImportBuilder& builder) {
  int32_t next = 0;
  bool is_complete = true;
  for (const auto& [index, in] : topic.partitions) {
    const Partition partition = FromKraftPartition(in, builder.log.state);
    std::string_view fault = index == next++ ? PartitionFault(partition) : "its number";
    if (!partition.directories.empty() && in.directories.size() != in.replicas.size()) {
      fault = "its directories";
    }
    if (!fault.empty()) {
      is_complete = false;
      AddObstacle(
          builder.report,
          fmt::format("Partition {}-{} cannot be stored because of {}.", topic.name, index, fault),
          fmt::format("Reassign it to at most {} replicas, and let the reassignment end.",
                      kMaxReplicas));
    } else if (is_complete) {
      v1::MetadataRecord record;
      partition.ToRecord(id, index, *record.mutable_partition());
      RaiseCoordinatorEpochs(topic.name, *record.mutable_partition());
      builder.Add(record);
    }
  }
}

void ImportTopics(ImportBuilder& builder) {
  std::set<std::string> names;
  for (const auto& [id, topic] : builder.log.state.topics) {
    std::string_view fault;
    if (!ValidateTopicName(topic.name).ok() || topic.name == kKafkaMetadataTopic) {
      fault = "has an invalid or reserved name";
    } else if (!names.insert(MetricNameOf(topic.name).value_or(topic.name)).second) {
      fault = "collides with a topic whose name differs only in '.' and '_'";
    } else if (id.is_zero() || topic.partitions.empty()) {
      fault = "has no id or no partitions";
    }
    if (!fault.empty()) {
      AddObstacle(builder.report, fmt::format("Topic {} {}.", ShownText(topic.name), fault),
                  "Delete the topic.");
      continue;
    }
    v1::MetadataRecord record;
    record.mutable_topic()->set_topic_id(id.ToBytes());
    record.mutable_topic()->set_name(topic.name);
    builder.Add(record);
    ImportPartitions(id, topic, builder);
  }
}

}  // namespace

void ImportCluster(ImportBuilder& builder) {
  const KraftState& state = builder.log.state;
  ImportFeatures(builder);
  ImportBrokers(builder);
  ImportTopics(builder);
  if (state.producer_ids.has_value() && state.producer_ids->next_producer_id > 0) {
    v1::MetadataRecord record;
    record.mutable_producer_ids()->set_broker_id(state.producer_ids->broker_id);
    record.mutable_producer_ids()->set_broker_epoch(state.producer_ids->broker_epoch);
    record.mutable_producer_ids()->set_next_producer_id(state.producer_ids->next_producer_id);
    builder.Add(record);
  }
  if (!state.registered_controllers.empty()) {
    builder.report.add_notes(
        fmt::format("The registrations of KRaft's controllers are left out: {}.",
                    fmt::join(state.registered_controllers, ", ")));
  }
  if (state.has_zk_migration_state) {
    builder.report.add_notes("The state of an earlier migration from ZooKeeper is left out.");
  }
}

}  // namespace kvorum::kafka
