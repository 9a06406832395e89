#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/common/balance/planner.h"
#include "server/base/random.h"

namespace kvorum::balance {
namespace {

// Brokers 0 to 2 serve topic 0, and brokers 3 to 6 serve topic 1. Broker 7 serves neither.
class EligibleBrokersTest : public testing::Test {
 protected:
  EligibleBrokersTest() {
    cluster_.brokers.resize(8, {.capacity = int64_t{1} << 50, .room = int64_t{1} << 49});
    cluster_.eligible_brokers = {{0, {2, 0, 1}}, {1, {3, 4, 5, 6}}};
    Add(/*topic=*/0, /*count=*/12, {0, 1});
    Add(/*topic=*/1, /*count=*/20, {3, 4});
    Add(/*topic=*/1, /*count=*/20, {4, 5});
  }

  void Add(int32_t topic, size_t count, const Replicas& replicas) {
    cluster_.partitions.insert(cluster_.partitions.end(), count,
                               {.topic = topic,
                                .replicas = replicas,
                                .in_sync = replicas,
                                .bytes = 1'000'000'000,
                                .write_rate = topic * 1e6});
  }

  // Applies a plan, and checks that it copies only to eligible brokers.
  MovePlan Execute() {
    MovePlan plan = PlanMoves(cluster_);
    for (const Move& move : plan.moves) {
      Partition& partition = cluster_.partitions[move.partition];
      for (const int32_t broker : move.target) {
        if (!Has(move.replicas, broker) && cluster_.eligible_brokers.contains(partition.topic)) {
          EXPECT_THAT(cluster_.eligible_brokers[partition.topic], testing::Contains(broker));
        }
      }
      partition.replicas = partition.in_sync = move.target;
    }
    return plan;
  }

  void ExpectEvenServices() {
    const MovePlan plan = Execute();
    for (int broker = 0; broker < 7; ++broker) {
      EXPECT_EQ(plan.loads[broker].replicas, broker < 3 ? 8 : 20) << broker;
      EXPECT_EQ(plan.loads[broker].leaders, broker < 3 ? 4 : 10) << broker;
    }
    EXPECT_TRUE(plan.shortfalls.empty());
    EXPECT_TRUE(Execute().moves.empty());
  }

  Cluster cluster_;
};

TEST_F(EligibleBrokersTest, DisjointServicesConvergeByBytes) {
  cluster_.rebalance.emplace();
  ExpectEvenServices();
}

TEST_F(EligibleBrokersTest, DisjointServicesConvergeByCountIfOnlyOneHasRacks) {
  cluster_.rebalance = Consent{.by_count = true};
  cluster_.brokers[3].rack = cluster_.brokers[5].rack = "a";
  cluster_.brokers[4].rack = cluster_.brokers[6].rack = "b";
  ExpectEvenServices();
}

TEST_F(EligibleBrokersTest, AssignedReplicasStayOnAnIneligibleBroker) {
  cluster_.rebalance.emplace();
  Add(/*topic=*/0, /*count=*/6, {7});
  ExpectEvenServices();
}

TEST_F(EligibleBrokersTest, RepairsAreBlockedWithoutAnEligibleBroker) {
  cluster_.brokers[0].role = Role::kLost;
  cluster_.brokers[3].role = Role::kRemoving;
  EXPECT_TRUE(Execute().blocked.empty());
  cluster_.partitions[0].factor = 3;
  const MovePlan plan = Execute();
  ASSERT_EQ(plan.blocked.size(), 1);
  EXPECT_EQ(plan.blocked[0].obstacle, Obstacle::kNoDestination);
}

TEST_F(EligibleBrokersTest, AResumedPlanDropsADestinationThatBecameIneligible) {
  cluster_.resumes = true;
  cluster_.brokers[7].role = Role::kAbsent;
  cluster_.partitions[0].intended = {0, 7};
  cluster_.partitions[1].intended = {0, 6};
  EXPECT_TRUE(Execute().moves.empty());
}

TEST_F(EligibleBrokersTest, OverlappingAndEmptySetsConverge) {
  cluster_.rebalance.emplace();
  Add(/*topic=*/2, /*count=*/16, {0, 3, 7});
  Random random(1);
  for (int round = 0; round < 100; ++round) {
    std::vector<int32_t>& eligible = cluster_.eligible_brokers[round % 2];
    eligible.resize(random.Below(8));
    std::ranges::generate(eligible, [&] { return static_cast<int32_t>(random.Below(8)); });
    Execute();
    EXPECT_TRUE(Execute().moves.empty()) << round;
  }
}

}  // namespace
}  // namespace kvorum::balance
