#include "client/common/balance/planner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "tests/unit/balance/grown_cluster.h"

namespace kvorum::balance {
namespace {

using testing::ElementsAre;

constexpr int64_t kGigabyte = 1'000'000'000;

Cluster SmallCluster(const std::vector<std::string>& racks, const std::vector<Replicas>& placed) {
  Cluster cluster;
  cluster.leader_work = LeaderWork::kNone;
  for (const std::string& rack : racks) {
    cluster.brokers.push_back({.rack = rack, .capacity = 1000, .room = 500});
  }
  for (const Replicas& replicas : placed) {
    cluster.partitions.push_back({.replicas = replicas, .in_sync = replicas, .bytes = 100});
  }
  return cluster;
}

TEST(PlannerTest, FillsNewBrokersWithFewBytesAndThenRests) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    Cluster cluster = GrownCluster(20'000, seed);
    const MovePlan plan = PlanMoves(cluster);
    EXPECT_LE(CopiedOverLowerBound(cluster, plan), 1.05) << seed;
    double mean = 0;
    for (const Load& load : plan.loads) {
      mean += static_cast<double>(load.bytes) / 33;
    }
    for (const Load& load : plan.loads) {
      EXPECT_NEAR(static_cast<double>(load.bytes), mean, mean / 20) << seed;
      EXPECT_NEAR(load.replicas, 60'000.0 / 33, 6'000.0 / 33) << seed;
      EXPECT_LE(load.write_rate, 1.05 * mean / 3 / 86'400) << seed;
    }
    for (const Move& move : plan.moves) {
      Partition& partition = cluster.partitions[move.partition];
      ASSERT_EQ(partition.replicas, move.replicas);
      partition.replicas = partition.in_sync = move.target;
      EXPECT_EQ(std::set({move.target[0] % 3, move.target[1] % 3, move.target[2] % 3}).size(), 3);
    }
    EXPECT_TRUE(PlanMoves(cluster).moves.empty()) << seed;
  }
}

// Requests a rebalance of brokers without racks, with a topic for each (bytes, placement).
Cluster ClusterOfTopics(size_t brokers,
                        const std::vector<std::pair<int64_t, std::vector<Replicas>>>& topics) {
  Cluster cluster;
  cluster.rebalance.emplace();
  cluster.leader_work = LeaderWork::kNone;
  cluster.brokers.resize(brokers, {.capacity = 10'000 * kGigabyte, .room = 5'000 * kGigabyte});
  for (int32_t topic = 0; topic < std::ssize(topics); ++topic) {
    for (const Replicas& replicas : topics[topic].second) {
      cluster.partitions.push_back({.topic = topic,
                                    .replicas = replicas,
                                    .in_sync = replicas,
                                    .bytes = topics[topic].first});
    }
  }
  return cluster;
}

TEST(PlannerTest, DoesNotSwapReplicasOfNearlyEqualSize) {
  const MovePlan plan =
      PlanMoves(ClusterOfTopics(2, {{10 * kGigabyte, {{0}, {0}}}, {8 * kGigabyte, {{1}, {1}}}}));
  EXPECT_TRUE(plan.moves.empty());
  ASSERT_EQ(plan.shortfalls.size(), 1);
  EXPECT_EQ(plan.shortfalls[0].kind, Shortfall::Kind::kBytes);
}

TEST(PlannerTest, SpreadsConcentratedTopicsAlthoughTheBytesAreEven) {
  const MovePlan plan = PlanMoves(ClusterOfTopics(
      2, {{kGigabyte, std::vector(12, Replicas{0})}, {kGigabyte, std::vector(12, Replicas{1})}}));
  EXPECT_EQ(plan.moves.size(), 10);
  EXPECT_TRUE(plan.shortfalls.empty());
}

TEST(PlannerTest, ANewBrokerGetsNoWholeTopicToMakeUpForAnExcludedOne) {
  Cluster cluster =
      ClusterOfTopics(2, {{50 * kGigabyte, {{0}}}, {kGigabyte, std::vector(12, Replicas{0})}});
  cluster.partitions[0].is_excluded = true;
  EXPECT_THAT(PlanMoves(cluster).loads[1].replicas,
              testing::AllOf(testing::Gt(7), testing::Lt(12)));
}

TEST(PlannerTest, PassesALeaderAlongBrokersThatShareNoPartition) {
  Cluster cluster = SmallCluster({"", "", "", ""}, {{0, 1}, {0, 1}, {1, 2}, {2, 3}});
  cluster.leader_work = LeaderWork::kSpreadIfUneven;
  for (const Load& load : PlanMoves(cluster).loads) {
    EXPECT_EQ(load.leaders, 1);
  }
}

TEST(PlannerTest, CountsLeadersIfThereAreNoRates) {
  Cluster cluster = GrownCluster(3'300, /*seed=*/1, /*topic_size=*/50, /*is_random=*/true);
  for (Partition& partition : cluster.partitions) {
    partition.write_rate = 0;
  }
  for (const Load& load : PlanMoves(cluster).loads) {
    EXPECT_EQ(load.leaders, 100);
  }
}

TEST(PlannerTest, NoStepHasFewerRacksThanTheStartAndTheEnd) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    Random random(seed);
    Cluster cluster;
    cluster.rebalance.emplace();
    for (int i = 0; i < 10; ++i) {
      cluster.brokers.push_back({.role = random.Below(4) == 0 ? Role::kRemoving : Role::kActive,
                                 .rack = std::to_string(random.Below(4)),
                                 .capacity = 1'000'000'000,
                                 .room = random.Between(0, 300'000'000)});
    }
    for (int32_t i = 0; i < 20; ++i) {
      const Replicas replicas = {i % 7, (i + 1) % 7, (i + 3) % 7};
      cluster.partitions.push_back({.topic = i % 3,
                                    .replicas = replicas,
                                    .in_sync = replicas,
                                    .bytes = random.Between(1, 40'000'000)});
    }
    const auto racks_of = [&cluster](const Replicas& replicas) {
      std::set<std::string> racks;
      for (const int32_t broker : replicas) {
        racks.insert(cluster.brokers[broker].rack);
      }
      return racks.size();
    };
    std::map<int32_t, std::vector<size_t>> spreads;
    for (const Move& move : PlanMoves(cluster).moves) {
      spreads.try_emplace(move.partition, 1, racks_of(move.replicas))
          .first->second.push_back(racks_of(move.target));
      for (const int32_t broker : move.target) {
        cluster.brokers[broker].room -=
            Has(move.replicas, broker) ? 0 : cluster.partitions[move.partition].bytes;
        ASSERT_GE(cluster.brokers[broker].room, 0) << seed;
      }
    }
    for (const auto& [partition, spread] : spreads) {
      ASSERT_EQ(std::ranges::min(spread), std::min(spread.front(), spread.back())) << seed;
    }
  }
}

TEST(PlannerTest, HealsTheWeakestPartitionFirstAndInOneMove) {
  Cluster cluster = SmallCluster({"", "", "", "", ""}, {{0, 2, 3}, {0, 1, 2}});
  cluster.brokers[0].role = cluster.brokers[1].role = Role::kLost;
  cluster.partitions[0].in_sync = {2, 3};
  cluster.partitions[1].in_sync = {2};
  const MovePlan plan = PlanMoves(cluster);
  ASSERT_EQ(plan.moves.size(), 2);
  EXPECT_EQ(plan.moves[0].partition, 1);
  EXPECT_THAT(plan.moves[0].target, ElementsAre(4, 3, 2));
}

TEST(PlannerTest, ReplacesLiveReplicasOneAtATime) {
  Cluster cluster = SmallCluster({"", "", "", ""}, {{0, 1}});
  cluster.brokers[0].role = cluster.brokers[1].role = Role::kRemoving;
  const MovePlan plan = PlanMoves(cluster);
  ASSERT_EQ(plan.moves.size(), 2);
  EXPECT_THAT(plan.moves[0].target, ElementsAre(2, 1));
  EXPECT_THAT(plan.moves[1].target, ElementsAre(2, 3));
}

TEST(PlannerTest, WaitsForSpaceInsteadOfCrowdingARack) {
  Cluster cluster = SmallCluster({"a", "b", "a", "b"}, {{0, 1}});
  cluster.brokers[0].role = Role::kRemoving;
  cluster.brokers[2].room = 99;
  const MovePlan plan = PlanMoves(cluster);
  EXPECT_TRUE(plan.moves.empty());
  ASSERT_EQ(plan.blocked.size(), 1);
  EXPECT_EQ(plan.blocked[0].obstacle, Obstacle::kNoSpace);
}

TEST(PlannerTest, KeepsTheReplicasThatAreInSyncWhenItLowersAFactor) {
  Cluster cluster = SmallCluster({"", "", ""}, {{0, 1, 2}, {0, 1, 2}});
  cluster.partitions[0].factor = cluster.partitions[1].factor = 2;
  cluster.partitions[0].in_sync = {1, 2};
  cluster.partitions[1].in_sync = {2};
  const MovePlan plan = PlanMoves(cluster);
  ASSERT_EQ(plan.moves.size(), 1);
  EXPECT_THAT(plan.moves[0].target, ElementsAre(1, 2));
  ASSERT_EQ(plan.blocked.size(), 1);
  EXPECT_EQ(plan.blocked[0].obstacle, Obstacle::kOutOfSync);
}

TEST(PlannerTest, HealingNeverPausesWrites) {
  Cluster cluster = SmallCluster({"", "", ""}, {{0, 1}});
  cluster.brokers[0].role = Role::kLost;
  cluster.partitions[0].min_isr = 3;
  const MovePlan plan = PlanMoves(cluster);
  ASSERT_EQ(plan.blocked.size(), 1);
  EXPECT_EQ(plan.blocked[0].obstacle, Obstacle::kWritePause);
}

}  // namespace
}  // namespace kvorum::balance
