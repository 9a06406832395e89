#include "server/controller/balance/copy_budget.h"
#include "tests/unit/balance/balance_fixture.h"

namespace kvorum::controller {
namespace {

// Runs random goals and failures on a random cluster, and checks the invariants at every tick.
class BalancePropertyTest : public BalanceFixture, public testing::WithParamInterface<uint64_t> {
 protected:
  void CreateCluster() {
    const auto count = static_cast<int32_t>(random_.Between(6, 10));
    for (int32_t id = 1; id <= count; ++id) {
      AddRandomBroker();
    }
    for (int i = 0; i < 4; ++i) {
      AddTopic(TopicName(i),
               fmt::format("partition_count: {} replication_factor: {}", random_.Between(6, 16),
                           random_.Between(2, 3)),
               [this] { return random_.Between(1, 40) * kMegabyte; });
    }
    SetConfig("t0", kLeaderThrottles, "0:1");
    // At this rate all partitions count as large.
    ASSERT_TRUE(Alter("settings { heal_after_ms: 40000 rate_bytes_per_second: 50000 }").ok());
  }

  void AddRandomBroker() {
    const auto id = static_cast<int32_t>(brokers.size() + 1);
    AddBroker(id, std::to_string(id % 3), random_.Between(500, 1200) * kMegabyte);
  }

  static std::string TopicName(int64_t number) { return fmt::format("t{}", number); }

  // Refusals are part of the test, so the results are ignored.
  void DoSomething() {
    const int64_t broker = random_.Between(1, std::ssize(brokers));
    switch (random_.Below(10)) {
      case 0:
        return Alter(fmt::format("remove_brokers {{ broker_ids: {} }}", broker)).IgnoreError();
      case 1:
      case 2:
        return SetFactor(TopicName(random_.Between(0, 3)), random_.Between(2, 3));
      case 3:
        AddRandomBroker();
        return Alter("action: ACTION_REBALANCE").IgnoreError();
      case 4:
        return FailOver();
      case 5:
        brokers[static_cast<int32_t>(broker)].is_up ^= true;
        return;
      case 6:
        factors_.clear();
        return Alter("action: ACTION_CANCEL").IgnoreError();
      case 7:
        return Send<v1::DeleteTopicsRequest>("topics { name: 't3' }").IgnoreError();
      case 8:
        return Alter(fmt::format("settings {{ rate_bytes_per_second: {}000 }}", broker))
            .IgnoreError();
      default:
        for (auto& [key, bytes] : sizes) {
          bytes += grows_ ? random_.Between(0, 2) * kMegabyte : 0;
        }
    }
  }

  void SetFactor(const std::string& topic, int64_t factor) {
    if (Alter(fmt::format("set_replicas {{ topic: '{}' replication_factor: {} }}", topic, factor))
            .ok()) {
      factors_[topic] = static_cast<size_t>(factor);
    }
  }

  void CheckInvariants() {
    std::map<BrokerId, int> incoming;
    for (const auto& [id, topic] : committed->topics().by_id) {
      for (const auto& [index, partition] : topic.partitions) {
        ASSERT_GE(partition.replication_factor(), 2);
        ASSERT_LE(partition.replication_factor(), 3);
        for (const BrokerId added : partition.adding) {
          ASSERT_LE(++incoming[added], kMaxLargeMovesPerBroker);
          ASSERT_THAT(Config(*topic.name, kFollowerThrottles),
                      testing::HasSubstr(fmt::format("{}:{}", index, added)));
          ASSERT_NE(Config("", kFollowerThrottleRate), "");
          const FakeBroker& broker = brokers[added.value()];
          ASSERT_TRUE(grows_ || broker.used() <= broker.capacity * 8 / 10) << added;
          CheckRack(partition, added);
        }
      }
    }
    ASSERT_EQ(committed->topics().unclean_elections, 0);
  }

  // While every rack has a broker that was never down or removed, no replicas need to share a rack.
  void CheckRack(const Partition& partition, BrokerId added) {
    std::set<int32_t> reliable_racks;
    for (const auto& [id, broker] : brokers) {
      if (!broker.is_up || committed->brokers().removing.contains(BrokerId(id))) {
        unreliable_.insert(id);
      } else if (!unreliable_.contains(id)) {
        reliable_racks.insert(id % 3);
      }
    }
    for (const BrokerId id : Without(Without(partition.replicas, partition.removing), {added})) {
      ASSERT_TRUE(reliable_racks.size() < 3 || unreliable_.contains(id.value()) ||
                  id.value() % 3 != added.value() % 3);
    }
  }

  void CheckEnd(const v1::BalanceStatus& status) {
    EXPECT_EQ(Reassigning(), 0);
    EXPECT_EQ(committed->configs().configs.size(), 1);
    EXPECT_EQ(Config("t0", kLeaderThrottles), "0:1");
    if (status.state() != v1::BalanceStatus::STATE_IDLE) {
      EXPECT_FALSE(status.problems().empty());
      return;
    }
    for (const BrokerId id : committed->brokers().removing) {
      EXPECT_EQ(ReplicasOn(id.value()), 0);
    }
    for (const auto& [name, factor] : factors_) {
      const Topic* topic = committed->topics().Find(name);
      for (int32_t i = 0; topic != nullptr && i < topic->partition_count(); ++i) {
        EXPECT_EQ(PartitionOf(name, i).replicas.size(), factor);
      }
    }
  }

  Random random_{GetParam()};
  const bool grows_ = GetParam() % 2 == 0;
  std::set<int32_t> unreliable_;
  std::map<std::string, size_t> factors_;  // the requests since the last cancellation
};

TEST_P(BalancePropertyTest, EveryOperationEndsOrNamesItsObstacle) {
  CreateCluster();
  after_tick = [this] { CheckInvariants(); };
  for (int step = 0; step < 25 && !HasFailure(); ++step) {
    DoSomething();
    Tick(static_cast<int>(random_.Between(0, 12)));
  }
  for (auto& [id, broker] : brokers) {
    broker.is_up = true;
  }
  Tick(5);
  CheckEnd(Settle());
}

TEST_P(BalancePropertyTest, ASecondRebalanceWithUnchangedSizesMovesNothing) {
  CreateCluster();
  AddRandomBroker();
  after_tick = [this] { CheckInvariants(); };
  ASSERT_TRUE(Alter("action: ACTION_REBALANCE").ok());
  EXPECT_EQ(Settle().state(), v1::BalanceStatus::STATE_IDLE);
  EXPECT_GT(ReplicasOn(static_cast<int32_t>(brokers.size())), 0);
  ASSERT_TRUE(Alter("action: ACTION_REBALANCE").ok());
  EXPECT_EQ(Status().remaining_moves(), 0) << Status().DebugString();
}

TEST_P(BalancePropertyTest, NoReplicaMovesTwiceWhileSizesChange) {
  CreateCluster();
  AddRandomBroker();
  std::set<std::pair<PartitionKey, BrokerId>> arrived;
  after_tick = [&] {
    for (const auto& [id, topic] : committed->topics().by_id) {
      for (const auto& [index, partition] : topic.partitions) {
        const PartitionKey key{id, index};
        sizes[key] += random_.Between(1, 100'000);
        for (const BrokerId broker : partition.adding) {
          arrived.emplace(key, broker);
        }
        for (const BrokerId broker : partition.removing) {
          ASSERT_FALSE(arrived.contains({key, broker})) << *topic.name << ":" << index;
        }
      }
    }
  };
  ASSERT_TRUE(Alter("action: ACTION_REBALANCE").ok());
  EXPECT_EQ(Settle().state(), v1::BalanceStatus::STATE_IDLE);
  EXPECT_FALSE(arrived.empty());
}

INSTANTIATE_TEST_SUITE_P(Seeds, BalancePropertyTest, testing::Range<uint64_t>(1, 25));

}  // namespace
}  // namespace kvorum::controller
