#include "client/cli/balance/balancer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <climits>
#include <numeric>
#include <random>
#include <set>

namespace kvorum::client::cli {
namespace {

// Returns three topics with three replicas, placed randomly on the first `used` brokers.
ReplicaLayout RandomLayout(int seed, int brokers, int used, int racks) {
  std::mt19937 random(seed);
  ReplicaLayout layout;
  for (int id = 0; id < brokers; ++id) {
    layout.brokers[id] = {.part = BrokerShare::Part::kBalanced,
                          .rack = racks == 0 ? "" : std::to_string(id % racks)};
  }
  std::vector<int32_t> ids(used);
  std::iota(ids.begin(), ids.end(), 0);
  for (const char* topic : {"a", "b", "c"}) {
    for (int index = 0; index < 20 + seed % 7; ++index) {
      std::shuffle(ids.begin(), ids.end(), random);
      layout.Add({.topic = topic, .index = index, .replicas = {ids[0], ids[1], ids[2]}});
    }
  }
  return layout;
}

// Counts the first `places` replicas of each partition per broker, and returns the difference
// between the highest and the lowest count.
int Spread(const ReplicaLayout& layout, int places) {
  std::vector<int> counts(layout.brokers.size());
  for (const PlacedPartition& partition : layout.partitions) {
    std::for_each_n(partition.replicas.begin(), places, [&](int32_t id) { ++counts[id]; });
  }
  const auto [least, most] = std::minmax_element(counts.begin(), counts.end());
  return *most - *least;
}

int CountChanged(const ReplicaLayout& before, const ReplicaLayout& after) {
  int count = 0;
  for (size_t i = 0; i < before.partitions.size(); ++i) {
    count += int{before.partitions[i].replicas != after.partitions[i].replicas};
  }
  return count;
}

TEST(BalancerTest, EvensOutSpreadsOverRacksAndThenRests) {
  for (int seed = 0; seed < 100; ++seed) {
    SCOPED_TRACE(seed);
    const int racks = seed % 2 * 3;
    const ReplicaLayout after = Balance(RandomLayout(seed, 9, 3 + seed % 5, racks), INT_MAX);
    EXPECT_LE(Spread(after, 3), 1);
    EXPECT_LE(Spread(after, 1), 2);
    for (const PlacedPartition& partition : after.partitions) {
      std::set<int> places;
      for (const int32_t id : partition.replicas) {
        places.insert(racks == 0 ? id : id % racks);
      }
      ASSERT_EQ(places.size(), 3);
    }
    EXPECT_EQ(CountChanged(after, Balance(after, INT_MAX)), 0);
  }
}

TEST(BalancerTest, CopiesToANewBrokerItsShareOfEachTopicAndNoMore) {
  std::map<std::string, int> copies;
  for (const PlacedPartition& partition : Balance(RandomLayout(0, 4, 3, 0), INT_MAX).partitions) {
    copies[partition.topic] +=
        static_cast<int>(std::count(partition.replicas.begin(), partition.replicas.end(), 3));
  }
  EXPECT_EQ(copies, (std::map<std::string, int>{{"a", 15}, {"b", 15}, {"c", 15}}));
}

TEST(BalancerTest, EmptiesABrokerIntoAnotherRackIfItsOwnHasOnlyRestingBrokers) {
  ReplicaLayout before = RandomLayout(0, 6, 3, 3);
  before.brokers[0].part = BrokerShare::Part::kEmptied;
  before.brokers[3].part = BrokerShare::Part::kResting;
  ReplicaLayout after = Balance(before, INT_MAX);
  EXPECT_EQ(after.brokers[0].replicas, 0);
  EXPECT_EQ(after.brokers[3].replicas, 0);
}

TEST(BalancerTest, EmptiesOnlyWhatMayMove) {
  ReplicaLayout before = RandomLayout(0, 6, 3, 0);
  before.brokers[0].part = BrokerShare::Part::kEmptied;
  before.brokers[1].part = before.brokers[5].part = BrokerShare::Part::kResting;
  before.partitions[0].is_movable = false;
  ReplicaLayout after = Balance(before, INT_MAX);
  EXPECT_EQ(after.partitions[0].replicas, before.partitions[0].replicas);
  EXPECT_EQ(after.brokers[0].replicas, 1);
  EXPECT_EQ(after.brokers[1].replicas, 60);
  EXPECT_EQ(after.brokers[5].replicas, 0);
  EXPECT_EQ(CountChanged(before, Balance(before, 7)), 7);
  EXPECT_TRUE(Balance({}, 1).partitions.empty());
}

TEST(ServedTopicsProposalTest, ReplicasStayOnTheBrokersOfTheirService) {
  ReplicaLayout layout;
  for (int32_t id = 1; id <= 3; ++id) {
    layout.brokers[id] = {.part = BrokerShare::Part::kBalanced, .topics = {id == 2 ? "b" : "a"}};
  }
  for (int32_t index = 0; index < 12; ++index) {
    layout.Add({.topic = "a", .index = index, .replicas = {1}});
  }
  const ReplicaLayout after = Balance(layout, /*max_changed=*/100);
  EXPECT_EQ(after.brokers.at(2).replicas, 0);
  EXPECT_EQ(after.brokers.at(3).replicas, 6);
}

}  // namespace
}  // namespace kvorum::client::cli
