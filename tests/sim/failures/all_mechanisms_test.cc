// Runs probation, trials, parking, standbys, witnesses and levelling by load together, on 60 shards
// and four pods. KVORUM_SEEDS sets the number of seeds.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cmath>

#include "tests/sim/failures/service_world.h"

namespace kvorum::sim {
namespace {

constexpr int kPods = 4;
constexpr int kShards = 60;
constexpr Mechanisms kAllMechanisms{true, true, true};

ServicePod& AnyPod(ServiceWorld& world) {
  return *world.pods().at(
      static_cast<size_t>(world.Draw(0, static_cast<double>(world.pods().size()))));
}

void SetRelease(ServicePod& pod, const Release& release) {
  pod.release = release;
  if (pod.process != nullptr) {
    pod.process->SetRelease(release);
  }
}

// Makes a random shard fatal, and ends its present owner.
void Poison(ServiceWorld& world, Release::Fault fault, double serving_time) {
  const auto shard = static_cast<int32_t>(world.Draw(0, kShards));
  world.poisonous = shard;
  for (ServicePod* pod : world.pods()) {
    SetRelease(*pod, {.fault = fault, .shard = shard, .serving_time = serving_time});
    if (pod->process->Serves(shard)) {
      pod->process->Crash();
    }
  }
}

bool IsPoisonParked(const ServiceWorld& world) {
  return world.Owner(world.poisonous.value()).state() == v1::PartitionOwner::STATE_PARKED;
}

// Each seed has another time, and another subset of the mechanisms.
TEST(AllMechanismsTest, AShardThatKillsAfterUpToTwoMinutesIsParkedWithinEightCrashes) {
  const uint64_t seed_count = SeedCount(8);
  uint64_t wrong_seeds = 0;
  int most_crashes = 0;
  for (uint64_t seed = 1; seed <= seed_count; ++seed) {
    ServiceWorld world(kPods, kShards, seed % 3 == 0 ? 30 : 0, seed,
                       {(seed & 1) != 0, (seed & 2) != 0, (seed & 4) != 0});
    world.StartService();
    const double time = seed % 8 == 7 ? 120 : std::pow(120, world.Draw(0, 1));
    SCOPED_TRACE(fmt::format("seed {}, after {:.1f} s", seed, time));
    Poison(world, Release::kServingKills, time);
    EXPECT_TRUE(world.RunUntil([&world] { return IsPoisonParked(world); }, 1'800)) << world.log();
    const int crashes = world.Measure().crashes;
    EXPECT_LE(crashes, 8) << world.log();
    most_crashes = std::max(most_crashes, crashes);
    world.StopController(1);
    world.Run(60);
    EXPECT_TRUE(IsPoisonParked(world) && world.Measure().crashes == crashes) << world.log();
    wrong_seeds += world.parked_sound_shards().empty() ? 0 : 1;
  }
  fmt::print("at most {} crashes; {} of {} seeds parked a sound shard\n", most_crashes, wrong_seeds,
             seed_count);
  EXPECT_LE(wrong_seeds, seed_count / 50);
}

// Starts one fault that ends without help.
void BeginRandomFault(ServiceWorld& world) {
  ServicePod& pod = AnyPod(world);
  ServiceProcess& process = *pod.process;
  const double seconds = world.Draw(1, 40);
  switch (static_cast<int>(world.Draw(0, 5))) {
    case 0:
      return process.Crash();
    case 1:
      process.SetCut(true);
      return world.After(Seconds(seconds), [&process] { process.SetCut(false); });
    case 2:
      return world.StopController(seconds / 4);
    default:  // the pod cannot load anything, or dies when it tries
      const Release before = pod.release;
      SetRelease(pod,
                 {.fault = world.Draw(0, 1) < 0.5 ? Release::kLoadFails : Release::kLoadKills});
      world.Run(seconds);
      SetRelease(pod, before);
  }
}

bool HasRecovered(const ServiceWorld& world) {
  for (int32_t shard = 0; shard < kShards; ++shard) {
    const v1::PartitionOwner owner = world.Owner(shard);
    if (owner.state() != v1::PartitionOwner::STATE_OPEN || !owner.is_standby_prepared()) {
      return false;
    }
  }
  const v1::TopicPlacement placement = world.Placement();
  return placement.node_count() == kPods &&
         std::ranges::all_of(placement.nodes(), [](const v1::TopicPlacement::Node& node) {
           return node.use() < 1.15 && node.standby_count() == kShards / kPods;
         });
}

// The world also checks throughout that no shard has two owners.
TEST(AllMechanismsTest, TheServiceRecoversFromFaultsAtRandomTimes) {
  const uint64_t seed_count = SeedCount(3);
  uint64_t wrong_seeds = 0;
  double unserved_percent = 0;
  for (uint64_t seed = 1; seed <= seed_count; ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    ServiceWorld world(kPods, kShards, seed % 2 == 0 ? 30 : 0, seed, kAllMechanisms);
    for (ServicePod* pod : world.StartService()) {
      pod->pause = world.Draw(2, 20);
    }
    const auto poisoned_at = static_cast<int>(world.Draw(0, 8));
    for (int fault = 0; fault < 8; ++fault) {
      if (fault == poisoned_at) {
        Poison(world, static_cast<Release::Fault>(Release::kLoadKills + seed % 4),
               world.Draw(1, 60));
      }
      BeginRandomFault(world);
      world.Run(world.Draw(0, 90));
    }
    // An owner that has loaded the shard before it became fatal keeps it, so it need not be parked.
    int crashes = -1;
    for (int round = 0; round < 10 && crashes != world.Measure().crashes; ++round) {
      crashes = world.Measure().crashes;
      world.Run(100);
    }
    EXPECT_EQ(world.Measure().crashes, crashes) << world.log();
    unserved_percent += world.Measure().unserved_percent / static_cast<double>(seed_count);
    world.RollOut({.version = 1});
    EXPECT_TRUE(
        world.RunUntil([&world] { return world.IsRolledOut() && HasRecovered(world); }, 1'800))
        << world.Placement().DebugString() << world.log();
    wrong_seeds += world.parked_sound_shards().empty() ? 0 : 1;
  }
  fmt::print("unserved {:.2f}%; {} of {} seeds parked a sound shard\n", unserved_percent,
             wrong_seeds, seed_count);
  EXPECT_LE(wrong_seeds, seed_count / 10);
  EXPECT_LE(unserved_percent, 10);
}

TEST(AllMechanismsTest, NoNodeHasMoreThanTwiceItsShareWhileOthersAreOnProbation) {
  ServiceWorld world(kPods, kShards, 0, 1, kAllMechanisms);
  const std::vector<ServicePod*> pods = world.StartService();
  for (int crash = 0; crash < 2 * (kPods - 1); ++crash) {
    pods[crash % (kPods - 1)]->pause = 2;
    pods[crash % (kPods - 1)]->process->Crash();
    world.Run(crash == kPods - 2 ? 200 : 20);
  }
  ASSERT_FALSE(world.Status().services(0).probation_nodes().empty()) << world.log();
  const v1::TopicPlacement placement = world.Placement();
  for (const v1::TopicPlacement::Node& node : placement.nodes()) {
    EXPECT_LE(node.partition_count(), 2 * kShards / kPods) << world.log();
  }
}

}  // namespace
}  // namespace kvorum::sim
