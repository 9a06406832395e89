// Measures how much of a service is down while its pods, shards or releases fail. README.md in the
// parent folder describes the model.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "tests/sim/failures/service_world.h"

namespace kvorum::sim {
namespace {

constexpr int kShardCount = 60;
constexpr int32_t kPoisonousShard = 7;
constexpr std::array kLevellingDelays = {0, 30};
constexpr Release kFixedRelease{.version = 99};

void ExpectFixToRollOut(ServiceWorld& world) {
  world.Mark();
  world.RollOut(kFixedRelease);
  EXPECT_TRUE(world.RunUntil([&world] { return world.IsRolledOut(); }, 1'800)) << world.log();
  EXPECT_LE(world.Measure().longest_gap, 80) << world.log();
  EXPECT_THAT(world.parked_sound_shards(), testing::IsEmpty());
}

// Runs a fault on three pods for ten minutes. A figure may exceed its target by a quarter, and by
// one second. The target for crashes is 0 if the fault itself sets their number.
void ExpectFigures(const ServiceWorld::Figures& target,
                   const std::function<void(ServiceWorld&)>& begin_fault) {
  ServiceWorld::Figures all;
  const auto runs = static_cast<double>(SeedCount() * kLevellingDelays.size());
  for (uint64_t seed = 1; seed <= SeedCount(); ++seed) {
    for (const int delay : kLevellingDelays) {
      SCOPED_TRACE(fmt::format("seed {}, levelling delay {} s", seed, delay));
      ServiceWorld world(3, kShardCount, delay, 100 * seed + delay);
      world.StartService();
      begin_fault(world);
      world.Run(600);
      const ServiceWorld::Figures figures = world.Measure();
      EXPECT_LE(figures.longest_gap, 1.25 * target.longest_gap + 1) << world.log();
      EXPECT_TRUE(target.crashes == 0 || figures.crashes <= 1.25 * target.crashes) << world.log();
      all = {all.unserved_percent + figures.unserved_percent / runs,
             std::max(all.longest_gap, figures.longest_gap),
             std::max(all.crashes, figures.crashes)};
      if (world.poisonous.has_value()) {
        EXPECT_EQ(world.Status().services(0).unserved_count(), 1);
        EXPECT_THAT(world.log(), testing::HasSubstr("parking partition 7 of topic shards"));
      }
      ExpectFixToRollOut(world);
    }
  }
  fmt::print("unserved {:.2f}%, longest gap {:.1f} s, {} crashes\n", all.unserved_percent,
             all.longest_gap, all.crashes);
  EXPECT_LE(all.unserved_percent, 1.25 * target.unserved_percent + 100.0 / 600);
}

void BeginCrashLoop(ServiceWorld& world, double shortest, double longest, double pause) {
  ServicePod& pod = *world.pods().front();
  pod.release = {.shortest_life = shortest, .longest_life = longest};
  pod.pause = pause;
  world.After(Seconds(world.Draw(0, longest)), [&pod] { pod.process->Crash(); });
}

void PoisonShard(ServiceWorld& world, Release::Fault fault) {
  world.poisonous = kPoisonousShard;
  for (ServicePod* pod : world.pods()) {
    pod->release = {.fault = fault, .shard = kPoisonousShard};
    pod->pause = 5;
    pod->process->SetRelease(pod->release);
    if (pod->process->Serves(kPoisonousShard)) {
      pod->process->Crash();
    }
  }
}

TEST(ServiceFailuresTest, OneCrashAndAQuickRestart) {
  ExpectFigures({0.5, 9, 1}, [](ServiceWorld& world) { world.pods().front()->process->Crash(); });
}

TEST(ServiceFailuresTest, APodLivesForOneSecond) {
  ExpectFigures({0.5, 9}, [](ServiceWorld& world) { BeginCrashLoop(world, 1, 1, 1); });
}

TEST(ServiceFailuresTest, APodLivesFor13SecondsWithANewNameEachTime) {
  ExpectFigures({0.9, 11}, [](ServiceWorld& world) {
    world.pods().front()->renames = true;
    BeginCrashLoop(world, 12, 14, 11);
  });
}

TEST(ServiceFailuresTest, AShardKillsItsNodeWhileItOpens) {
  ExpectFigures({4.5, 59, 7},
                [](ServiceWorld& world) { PoisonShard(world, Release::kOpeningKills); });
}

TEST(ServiceFailuresTest, AShardKillsItsNodeThreeSecondsLater) {
  ExpectFigures({3.6, 29, 7},
                [](ServiceWorld& world) { PoisonShard(world, Release::kServingKills); });
}

TEST(ServiceFailuresTest, AShardMakesItsNodeFailAndStop) {
  ExpectFigures({2.3, 18, 9},
                [](ServiceWorld& world) { PoisonShard(world, Release::kLoadEndsNode); });
}

TEST(ServiceFailuresTest, AReleaseCannotLoad) {
  ExpectFigures(
      {}, [](ServiceWorld& world) { world.RollOut({.version = 1, .fault = Release::kLoadFails}); });
}

TEST(ServiceFailuresTest, AReleaseCrashesWhenItLoads) {
  ExpectFigures(
      {}, [](ServiceWorld& world) { world.RollOut({.version = 1, .fault = Release::kLoadKills}); });
}

// No process dies in these cases. The parameter is the number of pods.
class HealthyServiceTest : public testing::TestWithParam<int> {
 protected:
  static void ForEachWorld(int shard_count, const std::function<void(ServiceWorld&)>& run) {
    for (uint64_t seed = 1; seed <= SeedCount(); ++seed) {
      for (const int delay : kLevellingDelays) {
        SCOPED_TRACE(fmt::format("seed {}, levelling delay {} s", seed, delay));
        ServiceWorld world(GetParam(), shard_count, delay, 100 * seed + delay);
        world.StartService();
        run(world);
        EXPECT_THAT(world.parked_sound_shards(), testing::IsEmpty()) << world.log();
      }
    }
  }

  static void CutOff(ServiceWorld& world, int count, double seconds) {
    const auto first = static_cast<int>(world.Draw(0, GetParam()));
    for (int i = 0; i < count; ++i) {
      ServiceProcess& process = *world.pods().at((first + i) % GetParam())->process;
      process.SetCut(true);
      world.After(Seconds(seconds + world.Draw(0, 1)), [&process] { process.SetCut(false); });
    }
    world.Run(seconds + 1);
  }
};

TEST_P(HealthyServiceTest, OutagesAndFailoversParkNothing) {
  ForEachWorld(kShardCount, [](ServiceWorld& world) {
    for (int outage = 0; outage < 12; ++outage) {
      const double seconds = world.Draw(10, 20);
      if (outage < 8) {
        CutOff(world, outage < 4 ? std::max(GetParam() / 3, 1) : GetParam(), seconds);
      } else {
        world.StopController(outage % 2 == 0 ? 1.5 : seconds);
      }
      world.Run(world.Draw(2, 10));
    }
    ExpectFixToRollOut(world);
  });
}

TEST_P(HealthyServiceTest, AGoodRolloutDoesNotStall) {
  for (const int shard_count : {1, 2, kShardCount}) {
    ForEachWorld(shard_count, [](ServiceWorld& world) {
      world.RollOut(kFixedRelease);
      EXPECT_TRUE(world.RunUntil([&world] { return world.IsRolledOut(); }, 10 * GetParam() + 10))
          << world.log();
      EXPECT_LE(world.Measure().longest_gap, 0.25) << world.log();
    });
  }
}

INSTANTIATE_TEST_SUITE_P(Pods, HealthyServiceTest, testing::Values(1, 2, 3, 10));

}  // namespace
}  // namespace kvorum::sim
