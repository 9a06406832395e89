#include "tests/kafka/codec/facts.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <set>
#include <string_view>

#include "absl/strings/escaping.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum::kafka {
namespace {

using Facts = std::vector<std::string>;

std::string HexOf(const Uuid& id) { return absl::BytesToHexString(id.ToBytes()); }

// Returns an enum's name without the prefix that names its type.
std::string After(std::string_view prefix, const std::string& name) {
  return name.substr(prefix.size());
}

std::string KafkaNameOfFeature(const std::string& name) {
  return name == "kafka.metadata.version" ? "metadata.version" : name;
}

void AddBrokerFacts(const MetadataImage& image, Facts& facts) {
  for (const auto& [id, broker] : image.brokers().brokers) {
    const char* state = broker->in_controlled_shutdown ? "stopping" : "active";
    facts.push_back(fmt::format("broker {} epoch {} incarnation {} rack {} {}", id.value(),
                                broker->epoch.value(), HexOf(broker->incarnation),
                                broker->rack.empty() ? "none" : broker->rack,
                                broker->is_fenced ? "fenced" : state));
    for (const v1::Endpoint& endpoint : broker->endpoints) {
      facts.push_back(fmt::format("broker {} listener {} {}:{} protocol {}", id.value(),
                                  endpoint.name(), endpoint.host(), endpoint.port(),
                                  endpoint.security_protocol()));
    }
    for (const v1::SupportedFeature& feature : broker->features) {
      facts.push_back(fmt::format("broker {} feature {} {} to {}", id.value(),
                                  KafkaNameOfFeature(feature.name()), feature.min_level(),
                                  feature.max_level()));
    }
    for (const Uuid& directory : broker->log_dirs) {
      if (broker->IsOnline(directory) || broker->offline_log_dirs == broker->log_dirs) {
        facts.push_back(fmt::format("broker {} directory {}", id.value(), HexOf(directory)));
      }
    }
    for (const Uuid& directory : broker->cordoned_log_dirs.value_or(std::vector<Uuid>())) {
      facts.push_back(fmt::format("broker {} cordons {}", id.value(), HexOf(directory)));
    }
  }
}

void AddTopicFacts(const MetadataImage& image, Facts& facts) {
  for (const auto& [id, topic] : image.topics().by_id) {
    facts.push_back(fmt::format("topic {} {}", *topic.name, HexOf(id)));
    for (const auto& [index, partition] : topic.partitions) {
      BrokerList last_leader;
      if (partition.last_known_leader != kNoLeader) {
        last_leader.push_back(partition.last_known_leader);
      }
      const bool is_recovered =
          partition.leader_recovery_state == v1::LEADER_RECOVERY_STATE_RECOVERED;
      facts.push_back(
          fmt::format("partition {}-{} replicas {} isr {} elr {} last {} adding {} removing {} "
                      "leader {} epochs {} {} {}",
                      *topic.name, index, Ids(partition.replicas), Ids(partition.isr),
                      Ids(partition.elr), Ids(last_leader), Ids(partition.adding),
                      Ids(partition.removing), partition.leader.value(), partition.leader_epoch,
                      partition.partition_epoch, is_recovered ? "RECOVERED" : "RECOVERING"));
      for (const BrokerId replica : partition.replicas) {
        const Uuid directory = partition.DirectoryOf(replica);
        std::string name = directory == kLostLogDir ? "LOST" : HexOf(directory);
        if (directory.is_zero()) {
          const Broker* broker = image.brokers().Find(replica);
          const bool has_one = broker != nullptr && broker->log_dirs.size() == 1;
          name = has_one ? "only " + HexOf(broker->log_dirs.front()) : "UNASSIGNED";
        }
        facts.push_back(
            fmt::format("replica {}-{} on {} in {}", *topic.name, index, replica.value(), name));
      }
    }
  }
}

void AddConfigFacts(const MetadataImage& image, Facts& facts) {
  for (const auto& [key, record] : image.configs().configs) {
    if (key.name != "broker.unfence.enable") {
      facts.push_back(fmt::format(
          "config {} '{}' {}={}",
          After("CONFIG_RESOURCE_TYPE_", v1::ConfigResourceType_Name(key.type)), key.resource,
          key.name, record->has_secret() ? record->secret() : record->value()));
    }
  }
  for (const auto& [key, quota] : image.quotas().quotas) {
    std::set<std::string> parts;
    for (const v1::QuotaEntity& part : quota->entity) {
      const char* other = part.type() == v1::QUOTA_ENTITY_TYPE_IP ? "ip" : "client-id";
      parts.insert(fmt::format("{}={}", part.type() == v1::QUOTA_ENTITY_TYPE_USER ? "user" : other,
                               part.has_name() ? part.name() : "null"));
    }
    for (const auto& [name, value] : quota->limits) {
      facts.push_back(fmt::format("quota {{{}}} {}={:.1f}", fmt::join(parts, ", "), name, value));
    }
  }
}

void AddSecurityFacts(const MetadataImage& image, Facts& facts) {
  for (const auto& [id, record] : image.acls().by_id) {
    const v1::AclBinding& acl = record->binding();
    if (acl.resource_type() != v1::ACL_RESOURCE_TYPE_ENTRY) {
      facts.push_back(fmt::format(
          "acl {} {} {} {} {} {} {} {}", HexOf(id),
          After("ACL_RESOURCE_TYPE_", v1::AclResourceType_Name(acl.resource_type())),
          acl.resource_name(),
          After("ACL_PATTERN_TYPE_", v1::AclPatternType_Name(acl.pattern_type())), acl.principal(),
          acl.host(), After("ACL_OPERATION_", v1::AclOperation_Name(acl.operation())),
          After("ACL_PERMISSION_", v1::AclPermission_Name(acl.permission()))));
    }
  }
  for (const auto& [key, record] : image.credentials().credentials) {
    facts.push_back(fmt::format("credential {} SCRAM_{} {} {} {} {}", key.user,
                                After("SCRAM_MECHANISM_", v1::ScramMechanism_Name(key.mechanism)),
                                record->iterations(), absl::BytesToHexString(record->salt()),
                                absl::BytesToHexString(record->stored_key()),
                                absl::BytesToHexString(record->server_key())));
  }
}

}  // namespace

std::vector<std::string> FactsOf(const MetadataImage& image) {
  Facts facts;
  for (const auto& [name, level] : image.features().levels) {
    if (name != "metadata.version") {
      facts.push_back(fmt::format("feature {} {}", KafkaNameOfFeature(name), level));
    }
  }
  for (const v1::KafkaVoter& voter : image.kafka().quorum->voters()) {
    facts.push_back(fmt::format(
        "voter {} {} {} {}:{}", voter.node_id(), absl::BytesToHexString(voter.directory_id()),
        image.kafka().cluster->listener_name(), voter.host(), voter.port()));
  }
  if (image.producer_ids().last_block.has_value()) {
    facts.push_back(fmt::format("producer ids from {}", image.producer_ids().next_producer_id()));
  }
  AddBrokerFacts(image, facts);
  AddTopicFacts(image, facts);
  AddConfigFacts(image, facts);
  AddSecurityFacts(image, facts);
  return facts;
}

}  // namespace kvorum::kafka
