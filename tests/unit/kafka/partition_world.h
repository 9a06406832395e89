#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/unit/commands/metadata_world.h"
#include "tests/unit/kafka/kafka_requests.h"

namespace kvorum {

// A Kafka cluster with a minimum ISR of 2, brokers 1 to 4 with one disk each, and one partition.
class PartitionWorld : public World {
 public:
  PartitionWorld(bool has_elr, const std::vector<int32_t>& replicas, uint64_t seed = 1)
      : World(seed) {
    Apply(BootstrapRecords(kMaxMetadataLevel));
    voters() = {KafkaController(9001)};
    EXPECT_TRUE(Run(EnableKafka("4.4")).ok());
    EXPECT_THAT(SetFeature(kKafkaElrFeature, has_elr ? 1 : 0), ItemIsOk());
    for (const int32_t id : {1, 2, 3, 4}) {
      ReplaceDisk(id);
      Register(id, /*was_clean=*/false);
      Unfence(id);
    }
    AddTopic("t", {replicas});
  }

  Partition Get() const { return partition("t", 0); }
  int32_t leader() const { return Get().leader.value(); }
  void ReplaceDisk(int32_t id) { disks[id] = Uuid::FromRandom(random()); }

  void Register(int32_t id, bool was_clean) {
    v1::RegisterBrokerRequest request = AsKafkaBroker(Registration(id));
    request.add_log_dirs(disks[id].ToBytes());
    request.set_previous_broker_epoch(was_clean ? broker(id).epoch.value() : -1);
    EXPECT_TRUE(Run(request).ok());
  }
  v1::ItemStatus ReportDisk(int32_t id) {
    v1::AssignReplicasToDirsRequest request;
    request.set_broker_id(id);
    request.set_broker_epoch(broker(id).epoch.value());
    auto& item = *request.add_partitions();
    item.set_topic_id(topic("t").id.ToString());
    item.set_log_dir(disks[id].ToBytes());
    return StatusOf(request);
  }
  void Start(int32_t id, bool was_clean) {
    Register(id, was_clean);
    ReportDisk(id);
    Unfence(id);
  }

  // An empty list cancels the reassignment.
  v1::ItemStatus Move(const std::vector<int32_t>& replicas) {
    v1::AlterPartitionReassignmentsRequest request;
    auto& item = *request.add_partitions();
    item.mutable_topic()->set_name("t");
    item.mutable_replicas()->Assign(replicas.begin(), replicas.end());
    item.set_cancel(replicas.empty());
    return StatusOf(request);
  }
  v1::ItemStatus ElectUncleanly() {
    v1::ElectLeadersRequest request;
    request.set_election_type(v1::ELECTION_TYPE_UNCLEAN);
    request.add_topics()->mutable_topic()->set_name("t");
    request.mutable_topics(0)->add_partition_indexes(0);
    return StatusOf(request);
  }
  // An empty `broker` means the whole cluster, and an empty `value` deletes the config.
  v1::ItemStatus SetConfig(const std::string& name, const std::string& value,
                           const std::string& broker = "") {
    v1::AlterConfigsRequest request;
    auto& item = *request.add_resources();
    item.mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
    item.mutable_resource()->set_name(broker);
    auto& operation = *item.add_operations();
    operation.set_operation(value.empty() ? v1::CONFIG_OPERATION_DELETE : v1::CONFIG_OPERATION_SET);
    operation.set_name(name);
    operation.set_value(value);
    return StatusOf(request);
  }
  v1::ItemStatus SetFeature(const std::string& name, int32_t level) {
    v1::UpdateFeaturesRequest request;
    auto& item = *request.add_updates();
    item.set_name(name);
    item.set_level(level);
    item.set_upgrade_type(level < image().features().LevelOf(name)
                              ? v1::FEATURE_UPGRADE_TYPE_SAFE_DOWNGRADE
                              : v1::FEATURE_UPGRADE_TYPE_UPGRADE);
    return StatusOf(request);
  }

  std::map<int32_t, Uuid> disks;

 private:
  template <typename Request>
  v1::ItemStatus StatusOf(const Request& request) {
    return Run(request).value().results(0).status();
  }
};

}  // namespace kvorum
