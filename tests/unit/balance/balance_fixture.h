#pragma once

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/commands/balance/throttles.h"
#include "server/controller/balance_driver.h"
#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {

// Runs the active controller with simulated brokers that send heartbeats, report their sizes and
// copy replicas. A round is applied one tick after its snapshot, so other events come in between.
class BalanceFixture : public ControllerFixture {
 protected:
  static constexpr int64_t kMegabyte = 1'000'000;

  struct FakeBroker {
    int64_t epoch = 0;
    int64_t capacity = 0;
    bool is_up = true;
    bool reports = true;
    bool copies = true;
    std::map<PartitionKey, int64_t> logs = {};
    int disk_count = 1;  // they share the capacity, and a new log goes to the one with the fewest
    std::map<PartitionKey, int> disks = {};
    int64_t other_bytes = 0;  // on the first disk
    std::map<PartitionKey, int64_t> end_offsets = {};

    int64_t used() const {
      int64_t bytes = 0;
      for (const auto& [key, size] : logs) {
        bytes += size;
      }
      return bytes;
    }
  };

  void SetUp() override {
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    controller().balance().SetBackground([this](const auto& work, const auto& then) {
      work();
      background_.push_back(then);
    });
    Activate();
    CommitAll();
  }

  template <typename Message>
  static Message Parse(const std::string& text) {
    Message message;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
    return message;
  }

  template <typename Request>
  absl::Status Send(const std::string& text) {
    const CommandHeard heard = Submit(Parse<Request>(text));
    CommitAll();
    return heard->status();
  }
  absl::Status Alter(const std::string& change) {
    return Send<v1::AlterBalanceRequest>("change {" + change + "}");
  }

  // An empty `value` deletes the config, and an empty `topic` selects the default of all brokers.
  void SetConfig(const std::string& topic, std::string_view name, const std::string& value) {
    ASSERT_TRUE(
        Send<v1::AlterConfigsRequest>(
            fmt::format("resources {{ resource {{ type: CONFIG_RESOURCE_TYPE_{} name: '{}' }}"
                        "operations {{ name: '{}' operation: CONFIG_OPERATION_{} value: '{}' "
                        "}} }}",
                        topic.empty() ? "BROKER" : "TOPIC", topic, name,
                        value.empty() ? "DELETE" : "SET", value))
            .ok());
    ASSERT_EQ(Config(topic, name), value);
  }
  std::string Config(const std::string& topic, std::string_view name) const {
    const std::string* value = committed->configs().Find(
        {topic.empty() ? v1::CONFIG_RESOURCE_TYPE_BROKER : v1::CONFIG_RESOURCE_TYPE_TOPIC, topic,
         name});
    return value == nullptr ? "" : *value;
  }

  void AddBroker(int32_t id, const std::string& rack = "", int64_t capacity = 1000 * kMegabyte) {
    v1::RegisterBrokerRequest request = Registration(id);
    request.set_rack(rack);
    AddBroker(request, capacity);
  }
  void AddBroker(const v1::RegisterBrokerRequest& request, int64_t capacity) {
    const int32_t id = request.broker_id();
    Submit(request);
    CommitAll();
    brokers[id] = {.epoch = committed->brokers().Find(BrokerId(id))->epoch.value(),
                   .capacity = capacity};
    Tick();
  }
  void AddBrokers(int32_t count) {
    for (int32_t id = 1; id <= count; ++id) {
      AddBroker(id);
    }
  }

  // `shape` has further fields of NewTopic. Each partition gets the size that `size` returns.
  void AddTopic(
      const std::string& name, const std::string& shape,
      const std::function<int64_t()>& size = [] { return 30 * kMegabyte; }) {
    ASSERT_TRUE(
        Send<v1::CreateTopicsRequest>(fmt::format("topics {{ name: '{}' {} }}", name, shape)).ok());
    const Topic* topic = committed->topics().Find(name);
    ASSERT_NE(topic, nullptr);
    for (const auto& [index, partition] : topic->partitions) {
      sizes[{topic->id, index}] = size();
    }
    Tick();
  }

  Partition PartitionOf(const std::string& topic, int32_t index = 0) const {
    const std::optional<Partition> found = committed->topics().Find(topic)->partitions.Find(index);
    return found.has_value() ? *found : Partition();
  }
  std::vector<int32_t> ReplicasOf(const std::string& topic) const {
    std::vector<int32_t> ids;
    for (const BrokerId id : PartitionOf(topic).replicas) {
      ids.push_back(id.value());
    }
    return ids;
  }
  PartitionKey KeyOfTopic(const std::string& topic, int32_t index = 0) const {
    return {committed->topics().Find(topic)->id, index};
  }
  int32_t LeadersOn(int32_t id) const { return committed->topics().LoadOf(BrokerId(id)).leaders; }
  int32_t ReplicasOn(int32_t id) const { return committed->topics().LoadOf(BrokerId(id)).replicas; }
  int64_t Reassigning() const { return committed->topics().count(PartitionTrait::kReassigning); }

  // With a `change`, this is a dry run.
  v1::BalanceStatus Status(const std::string& change = "") {
    auto heard = std::make_shared<Heard<v1::DescribeBalanceResponse>>();
    const auto request =
        Parse<v1::DescribeBalanceRequest>(change.empty() ? "" : "preview {" + change + "}");
    controller().balance().Describe(now, request, Into(heard));
    FinishBackground();
    EXPECT_TRUE(heard->is_ok());
    return heard->is_ok() ? (*heard->reply)->status() : v1::BalanceStatus();
  }

  void Tick(int seconds = 1) {
    for (int i = 0; i < seconds; ++i) {
      for (const auto& [key, rate] : write_rates) {
        sizes[key] += rate;
      }
      Replicate();
      for (auto& [id, broker] : brokers) {
        if (broker.is_up) {
          Beat(id, broker.epoch, committed->provenance().end_offset);
          ReportSizes(id, broker);
        }
      }
      FinishBackground();
      RunTimersFor(std::chrono::seconds(1));
      CommitAll();
      log.batches.clear();
      after_tick();
    }
  }

  bool TickUntil(const std::function<bool()>& is_done, int limit = 2000) {
    for (int i = 0; i < limit && !is_done() && !HasFailure(); ++i) {
      Tick();
    }
    return is_done();
  }
  // Runs until balancing is idle or blocked, and returns its status.
  v1::BalanceStatus Settle() {
    EXPECT_TRUE(TickUntil([this] {
      return !committed->balance().HasThrottles() &&
             Status().state() != v1::BalanceStatus::STATE_RUNNING;
    })) << Status().DebugString();
    return Status();
  }

  void FailOver() {
    controller().Deactivate();
    Activate();
  }

  static v1::ReportSizesRequest ReportOf(const FakeBroker& broker) {
    v1::ReportSizesRequest report;
    for (int i = 0; i < broker.disk_count; ++i) {
      auto& volume = *report.add_volumes();
      volume.set_size_bytes(broker.capacity / broker.disk_count);
      volume.set_free_bytes(volume.size_bytes() - (i == 0 ? broker.other_bytes : 0));
    }
    for (const auto& [key, bytes] : broker.logs) {
      auto& topic = *report.add_topics();
      topic.set_topic_id(key.topic_id.ToBytes());
      topic.add_partition_indexes(key.index);
      topic.add_bytes(bytes);
      topic.set_volume(broker.disk_count == 1 ? 0 : broker.disks.at(key));
      auto& volume = *report.mutable_volumes(topic.volume());
      volume.set_free_bytes(std::max<int64_t>(0, volume.free_bytes() - bytes));
      volume.set_log_count(volume.log_count() + 1);
    }
    for (const auto& [key, offset] : broker.end_offsets) {
      auto& end = *report.add_end_offsets();
      end.set_topic_id(key.topic_id.ToBytes());
      end.set_partition_index(key.index);
      end.set_offset(offset);
    }
    return report;
  }

  std::map<int32_t, FakeBroker> brokers;
  std::map<PartitionKey, int64_t> sizes;
  std::map<PartitionKey, int64_t> write_rates;  // for each tick
  int64_t copied_bytes = 0;                     // of the new replicas that have caught up
  int64_t copy_rate = 10 * kMegabyte;           // for each replica and tick
  std::function<void()> after_tick = [] {};

 private:
  void FinishBackground() {
    for (const auto& then : std::exchange(background_, {})) {
      then(now);
    }
  }

  static void AssignDisks(FakeBroker& broker) {
    std::erase_if(broker.disks,
                  [&](const auto& entry) { return !broker.logs.contains(entry.first); });
    std::vector<int> counts(broker.disk_count);
    for (const auto& [key, disk] : broker.disks) {
      ++counts[disk];
    }
    for (const auto& [key, bytes] : broker.logs) {
      const auto fewest = std::ranges::min_element(counts);
      *fewest += broker.disks.try_emplace(key, fewest - counts.begin()).second ? 1 : 0;
    }
  }

  void ReportSizes(int32_t id, const FakeBroker& broker) {
    v1::ReportSizesRequest report = ReportOf(broker);
    report.set_broker_id(id);
    report.set_broker_epoch(broker.epoch);
    if (broker.reports) {
      const auto parsed = std::make_shared<const BrokerSizes>(BrokerSizes::Of(report).value());
      EXPECT_TRUE(controller().balance().NoteSizes(now, parsed).ok());
    }
  }

  void Replicate() {
    const std::shared_ptr<const MetadataImage> image = committed;
    std::map<int32_t, std::map<PartitionKey, int64_t>> logs;
    for (const auto& [id, topic] : image->topics().by_id) {
      if (topic.is_exclusive) {
        continue;  // it has no logs
      }
      for (const auto& [index, partition] : topic.partitions) {
        const PartitionKey key{id, index};
        const bool is_led =
            partition.leader != kNoLeader && brokers[partition.leader.value()].is_up;
        BrokerList isr = partition.isr;
        for (const BrokerId replica : partition.replicas) {
          FakeBroker& broker = brokers[replica.value()];
          int64_t& held = logs[replica.value()][key] = broker.logs[key];
          if (Contains(partition.isr, replica)) {
            held = sizes[key];
          } else if (is_led && broker.is_up && broker.copies &&
                     image->brokers().IsActive(replica)) {
            held = std::min(sizes[key], held + copy_rate);
            isr.insert(isr.end(), held == sizes[key] ? 1 : 0, replica);
            copied_bytes += held == sizes[key] && Contains(partition.adding, replica) ? held : 0;
          }
        }
        if (isr != partition.isr) {
          ExpandIsr(key, partition, isr);
        }
      }
    }
    for (auto& [id, broker] : brokers) {
      broker.logs = std::move(logs[id]);
      if (broker.disk_count > 1) {
        AssignDisks(broker);
      }
    }
  }

  void ExpandIsr(const PartitionKey& key, const Partition& partition, const BrokerList& isr) {
    v1::AlterPartitionRequest request;
    request.set_broker_id(partition.leader.value());
    request.set_broker_epoch(brokers[partition.leader.value()].epoch);
    auto& item = *request.add_partitions();
    item.set_topic_id(key.topic_id.ToString());
    item.set_partition_index(key.index);
    item.set_leader_epoch(partition.leader_epoch);
    item.set_partition_epoch(partition.partition_epoch);
    for (const BrokerId id : isr) {
      auto& member = *item.add_new_isr();
      member.set_broker_id(id.value());
      member.set_broker_epoch(-1);
    }
    Submit(request);
  }

  std::vector<std::function<void(Now)>> background_;
};

}  // namespace kvorum::controller
