#pragma once

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "server/commands/kafka/kafka_commands.h"
#include "server/metadata/configs/config_keys.h"
#include "tests/unit/commands/kafka_world.h"
#include "tests/unit/commands/random_commands.h"

namespace kvorum::kafka {

// Mixes `RandomCommands` with the commands that only a Kafka cluster has. A command
// that is refused changes nothing.
class RandomKafkaCommands {
 public:
  RandomKafkaCommands(uint64_t seed, int32_t max_kafka_level)
      : commands_(seed), random_(seed + 2'000), max_kafka_level_(max_kafka_level) {
    EnableKafkaIn(world());
    ChangeVoters();
    // Kafka's ScramDelta loses new credentials if the same delta removes the last old one of their
    // mechanism, whichever controller wrote the records. These two are never removed.
    SetCredential("permanent", v1::SCRAM_MECHANISM_SHA_256);
    SetCredential("permanent", v1::SCRAM_MECHANISM_SHA_512);
    for (int32_t id = 0; id < 4; ++id) {
      StartBroker(id);
    }
  }

  World& world() { return commands_.world(); }

  void Step() {
    if (RestartStoppedBroker()) {
      return;
    }
    switch (Below(38)) {
      case 0:
      case 1:
        return StartBroker(Below(6));
      case 2:
        return CreateTopic();
      case 3:
      case 4:
        return ChangeConfig();
      case 5:
        return ChangeAcl();
      case 6:
        return ChangeQuota();
      case 7:
        return ChangeFeature();
      case 8:
        return ChangeVoters();
      case 9:  // a control batch of our own log, which takes an offset and has no payload
        return world().GoOnFrom(MetadataDelta(world().image())
                                    .Apply(Provenance{world().next_offset() + 1, Epoch(1), 1'000}));
      case 10:
        return SetCredential("u" + std::to_string(Below(2)), v1::SCRAM_MECHANISM_SHA_512);
      case 11:
      case 12:
      case 13:
      case 14:
        return AssignDirectories(Below(6));
      case 15:
        return ReportDirectories(Below(6));
      default:
        return commands_.Step();
    }
  }

 private:
  static constexpr int32_t kDirectories = 3;  // from which each broker chooses

  int32_t Below(int bound) {
    return static_cast<int32_t>(random_.Below(static_cast<uint64_t>(bound)));
  }
  std::string AnyTopic() { return random_.OneIn(1, 2) ? "a" : "b"; }

  // A Kafka broker that has begun to shut down comes back only by registering, and Kafka has no
  // record for another way. Returns true if such a broker was fenced and is now restarted.
  bool RestartStoppedBroker() {
    for (const auto& [id, broker] : world().image().brokers().brokers) {
      if (broker->in_controlled_shutdown) {
        stopping_.insert(broker->epoch.value());
      } else if (stopping_.erase(broker->epoch.value()) > 0) {
        StartBroker(id.value());
        return true;
      }
    }
    return false;
  }

  void StartBroker(int32_t id) {
    v1::RegisterBrokerRequest request = KafkaRegistration(world(), id);
    request.mutable_endpoints(0)->set_security_protocol(Below(4));
    request.mutable_endpoints(0)->set_port(40'000 + Below(100));
    request.set_rack(random_.OneIn(1, 2) ? "" : "rack" + std::to_string(id % 3));
    for (int32_t number = 0; number < kDirectories; ++number) {
      if (random_.OneIn(2, 3)) {
        request.add_log_dirs(Directory(id, number));
      }
    }
    if (const Broker* known = world().image().brokers().Find(BrokerId(id));
        known != nullptr && random_.OneIn(1, 2)) {
      request.set_previous_broker_epoch(known->epoch.value());
    }
    const absl::Status status = world().Run(request).status();
    KVORUM_CHECK(status.ok(), "{}", status.ToString());
    world().Unfence(id);
  }

  static std::string Directory(int32_t broker, int32_t number) {
    return std::string(Uuid::kBytes, static_cast<char>('A' + broker * kDirectories + number));
  }

  void AssignDirectories(int32_t id) {
    const Broker* broker = world().image().brokers().Find(BrokerId(id));
    if (broker == nullptr) {
      return;
    }
    v1::AssignReplicasToDirsRequest request;
    request.set_broker_id(id);
    request.set_broker_epoch(broker->epoch.value());
    world().image().topics().VisitHostedBy(
        broker->id, PartitionKey(), [&](const Topic& topic, int32_t index, const Partition&) {
          auto& item = *request.add_partitions();
          item.set_topic_id(topic.id.ToString());
          item.set_partition_index(index);
          const Uuid chosen = *Uuid::FromBytes(Directory(id, Below(kDirectories)));
          item.set_log_dir((Contains(broker->log_dirs, chosen) ? chosen : kLostLogDir).ToBytes());
          return random_.OneIn(4, 5);
        });
    (void)world().Run(request);
  }

  // A heartbeat reports a failed directory, or changes the cordons.
  void ReportDirectories(int32_t id) {
    if (world().image().brokers().Find(BrokerId(id)) == nullptr) {
      return;
    }
    v1::HeartbeatRequest heartbeat;
    heartbeat.set_broker_id(id);
    (random_.OneIn(1, 2) ? heartbeat.mutable_offline_log_dirs()
                         : heartbeat.mutable_cordoned_log_dirs()->mutable_ids())
        ->Add(Directory(id, Below(kDirectories)));
    world().Apply(SetOfflineLogDirs(world().image(), BrokerId(id),
                                    OfflineLogDirsAfter(world().image(), heartbeat).value()));
    world().Apply(SetCordonedLogDirs(world().image(), heartbeat));
  }

  // Deletes the topic instead if it exists, so that names are used again.
  void CreateTopic() {
    const std::string name = AnyTopic();
    if (world().image().topics().Find(name) != nullptr && random_.OneIn(1, 2)) {
      v1::DeleteTopicsRequest request;
      request.add_topics()->set_name(name);
      (void)world().Run(request);
      return;
    }
    v1::CreateTopicsRequest request;
    v1::NewTopic& topic = *request.add_topics();
    topic.set_name(name);
    topic.set_partition_count(3);
    topic.set_replication_factor(2 + Below(2));
    v1::TopicConfig& config = *topic.add_configs();
    config.set_name(random_.OneIn(1, 2) ? "retention.ms" : "segment.ms");
    config.set_value(std::to_string(1 + Below(9)));
    (void)world().Run(request);
  }

  void ChangeConfig() {
    const std::string number = std::to_string(5'000 + Below(9));
    const auto choices =
        std::to_array<std::tuple<v1::ConfigResourceType, std::string, std::string, std::string>>(
            {{v1::CONFIG_RESOURCE_TYPE_TOPIC, AnyTopic(), "cleanup.policy", "compact"},
             {v1::CONFIG_RESOURCE_TYPE_BROKER, "", kMinInsyncReplicas,
              std::to_string(1 + Below(3))},
             {v1::CONFIG_RESOURCE_TYPE_BROKER, "1", "listener.name.a.ssl.key.password", number},
             {v1::CONFIG_RESOURCE_TYPE_BROKER, "5", kUnfenceEnable, "true"},
             {v1::CONFIG_RESOURCE_TYPE_GROUP, "g", "consumer.heartbeat.interval.ms", number},
             {v1::CONFIG_RESOURCE_TYPE_CLIENT_METRICS, "m", "interval.ms", number}});
    const auto& [type, resource, name, value] = choices[random_.Below(choices.size())];
    v1::AlterConfigsRequest request;
    v1::AlterConfigsRequest::Item& item = *request.add_resources();
    item.mutable_resource()->set_type(type);
    item.mutable_resource()->set_name(resource);
    item.set_replace(random_.OneIn(1, 2));
    if (random_.OneIn(2, 3)) {
      v1::AlterConfigsRequest::Operation& operation = *item.add_operations();
      operation.set_operation(v1::CONFIG_OPERATION_SET);
      operation.set_name(name);
      operation.set_value(value);
    }
    (void)world().Run(request);
  }

  // Takes any value of each enum, including the resource type of entries.
  void ChangeAcl() {
    if (random_.OneIn(1, 6)) {
      v1::DeleteAclsRequest request;
      (*request.add_filters() = AnyAclFilter()).set_principal("User:bob");
      (void)world().Run(request);
      return;
    }
    const auto any = [this](const google::protobuf::EnumDescriptor* type) {
      return type->value(Below(type->value_count()))->number();
    };
    for (int attempt = 0; attempt < 10; ++attempt) {
      v1::CreateAclsRequest request;
      v1::AclBinding& acl = *request.add_acls();
      acl.set_resource_type(
          static_cast<v1::AclResourceType>(any(v1::AclResourceType_descriptor())));
      acl.set_resource_name(acl.resource_type() == v1::ACL_RESOURCE_TYPE_CLUSTER ? "kafka-cluster"
                                                                                 : "name");
      acl.set_pattern_type(static_cast<v1::AclPatternType>(any(v1::AclPatternType_descriptor())));
      acl.set_principal("User:bob");
      acl.set_host("10.0.0.1");
      acl.set_operation(static_cast<v1::AclOperation>(any(v1::AclOperation_descriptor())));
      acl.set_permission(static_cast<v1::AclPermission>(any(v1::AclPermission_descriptor())));
      (void)world().Run(request);
    }
  }

  void ChangeQuota() {
    v1::AlterClientQuotasRequest request;
    auto& item = *request.add_entities();
    const bool is_ip = random_.OneIn(1, 2);
    item.add_entity()->set_type(is_ip ? v1::QUOTA_ENTITY_TYPE_IP : v1::QUOTA_ENTITY_TYPE_CLIENT_ID);
    if (random_.OneIn(1, 2)) {
      item.mutable_entity(0)->set_name("10.0.0.1");
    }
    if (!is_ip && random_.OneIn(1, 2)) {
      item.add_entity()->set_type(v1::QUOTA_ENTITY_TYPE_USER);
    }
    item.add_operations()->set_key(is_ip ? "connection_creation_rate" : "consumer_byte_rate");
    if (random_.OneIn(2, 3)) {
      item.mutable_operations(0)->set_value(1 + Below(9));
    }
    (void)world().Run(request);
  }

  void SetCredential(const std::string& user, v1::ScramMechanism mechanism) {
    const size_t key_bytes = mechanism == v1::SCRAM_MECHANISM_SHA_256 ? 32 : 64;
    v1::AlterUserScramCredentialsRequest request;
    auto& upsertion = *request.add_upsertions();
    upsertion.set_user(user);
    upsertion.set_mechanism(mechanism);
    upsertion.set_iterations(4'096);
    upsertion.set_salt(std::string(1 + random_.Below(3), '\xff'));
    upsertion.set_stored_key(std::string(key_bytes, '\x80'));
    upsertion.set_server_key(std::string(key_bytes, '\0'));
    (void)world().Run(request);
  }

  // Kafka's metadata.version stays within what the broker of this run supports.
  void ChangeFeature() {
    const KafkaFeature& feature = kKafkaFeatures[random_.Below(kKafkaFeatures.size())];
    const int32_t highest = feature.name == kKafkaVersionFeature
                                ? std::min(max_kafka_level_, feature.max_level())
                                : feature.max_level();
    v1::UpdateFeaturesRequest request;
    auto& update = *request.add_updates();
    update.set_name(std::string(feature.name));
    update.set_level(feature.min_level + Below(highest - feature.min_level + 1));
    update.set_upgrade_type(update.level() < world().image().features().LevelOf(feature.name)
                                ? v1::FEATURE_UPGRADE_TYPE_SAFE_DOWNGRADE
                                : v1::FEATURE_UPGRADE_TYPE_UPGRADE);
    (void)world().Run(request);
  }

  void ChangeVoters() {
    std::vector<VoterLevels>& voters = world().voters();
    if (voters.size() > 1 && random_.OneIn(1, 2)) {
      voters.erase(voters.begin());
    } else {
      v1::KafkaVoter voter;
      voter.set_node_id(next_voter_++);
      voter.set_directory_id(Uuid::FromRandom(random_).ToBytes());
      voter.set_host("controller-" + std::to_string(voter.node_id()));
      voter.set_port(static_cast<uint32_t>(50'000 + Below(100)));
      voters.push_back({NodeId(voter.node_id()), LevelRange(), voter});
    }
    world().Apply({UpdateKafkaQuorum(world().image().kafka(), voters).value()});
  }

  RandomCommands commands_;
  Random random_;
  const int32_t max_kafka_level_;
  std::set<int64_t> stopping_;  // epochs of brokers
  int32_t next_voter_ = 9'001;
};

}  // namespace kvorum::kafka
