#pragma once

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/unit/balance/balance_fixture.h"
#include "tests/unit/balance/grown_cluster.h"
#include "tests/unit/balance/kafka_placement.h"

namespace kvorum::controller {

// A change to a cluster. Each letter is the rack of one broker, and a dash is a broker without one.
struct Scenario {
  const char* name;
  std::string_view old_brokers = "abcabcabc";
  std::string_view new_brokers = "abc";
  int removed = 0;  // the first brokers; without any, the operation is a rebalance
  int new_disk_factor = 1;
  int disk_count = 1;
  double tolerance = 0.1;  // for bytes and copies
  bool is_placed_by_kafka = false;
  bool has_similar_topics = false;  // 100 topics of six partitions, with nearly equal sizes
  int bulky_partitions = 0;  // of one more topic, which adds 70% of the mean to brokers 1 to 3
  bool excludes_bulky = false;
};

inline constexpr auto kScenarios = std::to_array<Scenario>({
    {.name = "Growth", .tolerance = 0.05},
    {.name = "Removal", .old_brokers = "abcabcabcabc", .new_brokers = "", .removed = 3},
    {.name = "Replacement", .new_brokers = "abcabcabc", .removed = 9},
    {.name = "UnevenRacks", .old_brokers = "abcabcaba"},
    {.name = "LargerDisks", .new_disk_factor = 2},
    {.name = "Jbod", .disk_count = 4},
    {.name = "NoRacks",
     .old_brokers = "------------",
     .new_brokers = "",
     .tolerance = 0.05,
     .is_placed_by_kafka = true,
     .has_similar_topics = true},
    {.name = "GrowthWithoutRacks",
     .old_brokers = "------------------------",
     .new_brokers = "-",
     .tolerance = 0.05,
     .is_placed_by_kafka = true},
    {.name = "LargePartition",
     .old_brokers = "abcabc",
     .new_brokers = "",
     .tolerance = 0.05,
     .is_placed_by_kafka = true,
     .bulky_partitions = 1},
    {.name = "LargeExcludedTopic",
     .new_brokers = "",
     .tolerance = 0.05,
     .is_placed_by_kafka = true,
     .bulky_partitions = 12,
     .excludes_bulky = true},
});

// The worst values of one or more runs, over all brokers and topics.
struct ScenarioResult {
  double least_bytes = HUGE_VAL;  // over the broker's share
  double most_bytes = 0;
  double replicas_off_share = 0;  // of one topic; below 1 if it is the share, rounded up or down
  double extra_leaders = 0;       // of one topic, above the mean rounded up
  double writes = 0;              // over the mean or the busiest partition
  double copied_over_dry_run = 0;
  double copied_over_needed = 0;  // the final bytes of new brokers, or the bytes of removed ones
  double copied_over_gained = 0;  // the sum of the brokers' net gains
  double copied_over_stored = 0;
  double fullest_disk = 0;
  int weakened_racks = 0;  // the times that a partition was in sync in fewer than three racks
  int unreached = 0;       // operations with another outcome
  int second_changes = 0;  // partitions that a second rebalance changes, with 5% noise in the rates
};

// Executes a scenario through the active controller. It measures the result by the simulated
// brokers and the committed metadata, and uses none of the planner's figures except for the dry
// run.
class ScenarioRun : public BalanceFixture {
 public:
  ScenarioRun(const Scenario& scenario, uint64_t seed, ScenarioResult& result)
      : scenario_(scenario), random_(seed), result_(result) {}

  void Execute() {
    config.leader_balance_interval = {};  // so that only balancing elects leaders
    SetUp();
    CreateCluster();
    const std::string change = scenario_.removed == 0 ? kRebalance : RemovalText();
    const int64_t departing = BytesOn(1, scenario_.removed);
    const int64_t announced = Status(change).remaining_bytes();
    after_tick = [this] { CountWeakenedRacks(); };
    const std::map<int32_t, FakeBroker> before = brokers;
    Operate(change);
    JudgeCopies(before);
    const int64_t needed = scenario_.removed > 0
                               ? departing
                               : BytesOn(std::ssize(scenario_.old_brokers) + 1, INT32_MAX);
    Raise(result_.copied_over_dry_run, Ratio(copied_bytes, announced));
    Raise(result_.copied_over_needed, Ratio(copied_bytes, needed));
    for (int32_t id = scenario_.removed + 1; id <= std::ssize(brokers); ++id) {
      JudgeBroker(id);
    }
    RebalanceWithNoise();
  }

 private:
  using Placement = std::vector<std::vector<int32_t>>;  // by partition

  static constexpr const char* kRebalance = "action: ACTION_REBALANCE";
  static constexpr const char* kBulkyTopic = "bulky";
  static constexpr char kNoRack = '-';
  static constexpr int64_t kCopyRate = 20'000 * kMegabyte;  // shortens the simulated time

  void TestBody() override {}

  static void Raise(double& worst, double value) { worst = std::max(worst, value); }
  static double Ratio(int64_t a, int64_t b) {
    return b == 0 ? 0 : static_cast<double>(a) / static_cast<double>(b);
  }

  std::string RemovalText() const {
    std::string text = "remove_brokers {";
    for (int id = 1; id <= scenario_.removed; ++id) {
      text += fmt::format(" broker_ids: {}", id);
    }
    return text + "}";
  }

  int64_t BytesOn(int64_t first, int64_t last) const {
    int64_t bytes = 0;
    for (const auto& [id, broker] : brokers) {
      bytes += id >= first && id <= last ? broker.used() : 0;
    }
    return bytes;
  }

  void Join(std::string_view racks) {
    for (const char rack : racks) {
      const auto id = static_cast<int32_t>(brokers.size() + 1);
      AddBroker(id, rack == kNoRack ? "" : std::string(1, rack));
      brokers[id].disk_count = scenario_.disk_count;
      racks_[id] = rack;
      members_[rack].push_back(id);
    }
  }

  void CreateCluster() {
    Join(scenario_.old_brokers);
    for (int i = 0; i < (scenario_.has_similar_topics ? 100 : 50); ++i) {
      CreateTopic(fmt::format("t{}", i),
                  scenario_.has_similar_topics ? 6 : std::array{3, 6, 12, 24, 36}.at(i % 5));
    }
    if (scenario_.bulky_partitions > 0) {
      CreateBulkyTopic();
    }
    Join(scenario_.new_brokers);
    // One disk size holds two thirds of a rack's bytes, so three brokers are half full. Fewer
    // brokers get larger disks.
    const int64_t capacity = Total(sizes) * 6 / std::min<int64_t>(9, std::ssize(brokers));
    for (auto& [id, broker] : brokers) {
      const bool is_new = id > std::ssize(scenario_.old_brokers);
      broker.capacity = capacity * (is_new ? scenario_.new_disk_factor : 1);
    }
    copy_rate = kCopyRate;
    EXPECT_TRUE(Alter(fmt::format("settings {{ rate_bytes_per_second: {} }}", kCopyRate)).ok());
    Tick();
  }

  // The brokers of each rack get replicas in turn, and the racks lead in turn.
  Placement PlaceInTurn(int32_t partitions) {
    Placement placement(partitions);
    for (std::vector<int32_t>& replicas : placement) {
      for (const auto& [rack, ids] : members_) {
        replicas.push_back(ids[placed_ % ids.size()]);
      }
      std::swap(replicas[0], replicas[placed_++ / members_['a'].size() % 3]);
    }
    return placement;
  }

  void Assign(const std::string& name, const Placement& placement) {
    std::string request = fmt::format("topics {{ name: '{}' ", name);
    for (size_t index = 0; index < placement.size(); ++index) {
      request += fmt::format("assignments {{ partition_index: {} replicas: [{}] }}", index,
                             fmt::join(placement[index], ","));
    }
    EXPECT_TRUE(Send<v1::CreateTopicsRequest>(request + "}").ok());
  }

  void CreateBulkyTopic() {
    const int64_t bytes = 3 * Total(sizes) / std::ssize(brokers) * 7 / 10;
    Assign(kBulkyTopic, Placement(scenario_.bulky_partitions, {1, 2, 3}));
    for (int32_t index = 0; index < scenario_.bulky_partitions; ++index) {
      sizes[KeyOfTopic(kBulkyTopic, index)] = bytes / scenario_.bulky_partitions;
    }
    if (scenario_.excludes_bulky) {
      EXPECT_TRUE(
          Alter(fmt::format("settings {{ excluded_topics {{ patterns: '{}' }} }}", kBulkyTopic))
              .ok());
    }
  }

  void CreateTopic(const std::string& name, int32_t partitions) {
    Assign(name, scenario_.is_placed_by_kafka ? balance::PlaceAsKafka(members_, partitions, random_)
                                              : PlaceInTurn(partitions));
    const double sigma = scenario_.has_similar_topics ? 0.3 : 1;
    const double rate = 20'000 * balance::LogNormal(random_, sigma);
    const int64_t days =
        scenario_.has_similar_topics ? 3 : std::array{1, 3, 7}.at(random_.Below(3));
    for (int32_t index = 0; index < partitions; ++index) {
      const PartitionKey key = KeyOfTopic(name, index);
      write_rates[key] = std::llround(rate * balance::LogNormal(random_, sigma / 4));
      sizes[key] = write_rates[key] * days * 86'400;
    }
  }

  static int64_t Total(const std::map<PartitionKey, int64_t>& amounts) {
    int64_t total = 0;
    for (const auto& [key, amount] : amounts) {
      total += amount;
    }
    return total;
  }

  void Operate(const std::string& change) {
    EXPECT_TRUE(Alter(change).ok());
    const auto outcome = [this] { return committed->balance().state().outcome(); };
    TickUntil([&] { return !IsPending(outcome()); });
    result_.unreached += outcome().result() == v1::BalanceOutcome::RESULT_REACHED ? 0 : 1;
  }

  void CountWeakenedRacks() {
    for (const auto& [id, topic] : committed->topics().by_id) {
      for (const auto& [index, partition] : topic.partitions) {
        std::set<int32_t> racks;
        for (const BrokerId replica : partition.isr) {
          const char rack = racks_[replica.value()];
          racks.insert(rack == kNoRack ? -replica.value() : rack);
        }
        result_.weakened_racks += racks.size() < 3 ? 1 : 0;
      }
    }
  }

  void JudgeCopies(const std::map<int32_t, FakeBroker>& before) {
    int64_t gained = 0;
    for (const auto& [id, broker] : brokers) {
      int64_t gain = broker.used();
      for (const auto& [key, bytes] : before.at(id).logs) {
        gain -= sizes[key];  // the current size, so that new writes are no gain
      }
      gained += std::max<int64_t>(gain, 0);
    }
    Raise(result_.copied_over_gained, Ratio(copied_bytes, gained));
    Raise(result_.copied_over_stored, Ratio(copied_bytes, BytesOn(1, INT32_MAX)));
  }

  void JudgeBroker(int32_t id) {
    int64_t rack_capacity = 0;
    for (const int32_t member : members_[racks_[id]]) {
      rack_capacity += member > scenario_.removed ? brokers[member].capacity : 0;
    }
    const double share =
        Ratio(brokers[id].capacity, rack_capacity) * Ratio(3, std::ssize(members_));
    const int64_t staying = std::ssize(brokers) - scenario_.removed;
    const double bytes = Ratio(brokers[id].used(), Total(sizes)) / share;
    result_.least_bytes = std::min(result_.least_bytes, bytes);
    Raise(result_.most_bytes, bytes);
    int64_t writes = 0;
    int64_t fair_writes = Total(write_rates) / staying;
    for (const auto& [topic_id, topic] : committed->topics().by_id) {
      if (*topic.name == kBulkyTopic) {
        continue;
      }
      int replicas = 0;
      int leaders = 0;
      for (const auto& [index, partition] : topic.partitions) {
        const int64_t rate = write_rates[{topic_id, index}];
        replicas += Contains(partition.replicas, BrokerId(id)) ? 1 : 0;
        leaders += partition.leader == BrokerId(id) ? 1 : 0;
        writes += partition.leader == BrokerId(id) ? rate : 0;
        fair_writes = std::max(fair_writes, rate);
      }
      Raise(result_.replicas_off_share, std::abs(replicas - share * topic.partition_count()));
      Raise(result_.extra_leaders, leaders - std::ceil(Ratio(topic.partition_count(), staying)));
    }
    Raise(result_.writes, Ratio(writes, fair_writes));
    const v1::ReportSizesRequest report = ReportOf(brokers[id]);
    for (const auto& volume : report.volumes()) {
      Raise(result_.fullest_disk, 1 - Ratio(volume.free_bytes(), volume.size_bytes()));
    }
  }

  void RebalanceWithNoise() {
    for (auto& [key, rate] : write_rates) {
      rate = std::llround(static_cast<double>(rate) * balance::LogNormal(random_, 0.05));
    }
    FailOver();  // which discards the earlier measurements
    const std::shared_ptr<const MetadataImage> before = committed;
    Operate(kRebalance);
    for (const auto& [id, topic] : before->topics().by_id) {
      for (const auto& [index, partition] : topic.partitions) {
        result_.second_changes +=
            PartitionOf(*topic.name, index).partition_epoch == partition.partition_epoch ? 0 : 1;
      }
    }
  }

  const Scenario scenario_;
  Random random_;
  ScenarioResult& result_;
  std::map<int32_t, char> racks_;
  std::map<char, std::vector<int32_t>> members_;
  size_t placed_ = 0;
};

}  // namespace kvorum::controller
