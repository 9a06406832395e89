#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <numbers>
#include <string>
#include <vector>

#include "client/common/balance/planner.h"
#include "server/base/random.h"

namespace kvorum::balance {

// Returns a log-normal number whose median is 1.
inline double LogNormal(Random& random, double sigma) {
  const auto uniform = [&random] {
    return static_cast<double>(random.Between(1, 1'000'000)) / 1e6;
  };
  const double radius = std::sqrt(-2 * std::log(uniform()));
  return std::exp(sigma * radius * std::cos(2 * std::numbers::pi * uniform()));
}

// Returns 30 full and 3 empty brokers in three racks, with log-normal partition sizes, and requests
// a rebalance. The full disks are about 60% used. Replicas are placed in turn or at random.
inline Cluster GrownCluster(int partitions, uint64_t seed, int topic_size = 50,
                            bool is_random = false) {
  constexpr int kRacks = 3;
  constexpr int kFullPerRack = 10;
  Random random(seed);
  Cluster cluster;
  cluster.rebalance.emplace();
  cluster.brokers.resize(size_t{kRacks} * (kFullPerRack + 1));
  int64_t total = 0;
  for (int i = 0; i < partitions; ++i) {
    Partition partition{.topic = i / topic_size,
                        .bytes = std::llround(1e8 * LogNormal(random, 1.5))};
    partition.write_rate = static_cast<double>(partition.bytes) / 86'400;
    for (int rack = 0; rack < kRacks; ++rack) {
      const int place = is_random ? static_cast<int>(random.Below(kFullPerRack)) : i % kFullPerRack;
      const int index = place * kRacks + (i + rack) % kRacks;
      partition.replicas.push_back(index);
      cluster.brokers[index].room -= partition.bytes;
      total += partition.bytes;
    }
    partition.in_sync = partition.replicas;
    cluster.partitions.push_back(partition);
  }
  for (size_t i = 0; i < cluster.brokers.size(); ++i) {
    Broker& broker = cluster.brokers[i];
    broker.rack = std::to_string(i % kRacks);
    broker.capacity = total / 18;
    broker.room += broker.capacity * 8 / 10;
  }
  return cluster;
}

// Returns the bytes that `plan` copies, divided by the fewest that could reach its result.
inline double CopiedOverLowerBound(const Cluster& cluster, const MovePlan& plan) {
  std::vector<int64_t> before(cluster.brokers.size());
  for (const Partition& partition : cluster.partitions) {
    for (const int32_t broker : partition.replicas) {
      before[broker] += partition.bytes;
    }
  }
  int64_t copied = 0;
  for (const Move& move : plan.moves) {
    copied += move.goal == Goal::kLeaders ? 0 : cluster.partitions[move.partition].bytes;
  }
  int64_t gained = 0;
  for (size_t i = 0; i < before.size(); ++i) {
    gained += std::max<int64_t>(0, plan.loads[i].bytes - before[i]);
  }
  return static_cast<double>(copied) / static_cast<double>(gained);
}

}  // namespace kvorum::balance
