#include "client/common/balance/planner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "tests/unit/balance/grown_cluster.h"

namespace kvorum::balance {
namespace {

using testing::ElementsAre;

Cluster SmallCluster(const std::vector<std::string>& racks, const std::vector<Replicas>& placed) {
  Cluster cluster;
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
    EXPECT_LE(CopiedOverLowerBound(cluster, plan), 1.03) << seed;
    double mean = 0;
    for (const Load& load : plan.loads) {
      mean += static_cast<double>(load.bytes) / 33;
    }
    for (const Load& load : plan.loads) {
      EXPECT_NEAR(static_cast<double>(load.bytes), mean, mean / 10) << seed;
      EXPECT_NEAR(load.replicas, 60'000.0 / 33, 6'000.0 / 33) << seed;
      EXPECT_NEAR(load.leaders, 20'000.0 / 33, 2'000.0 / 33) << seed;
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
