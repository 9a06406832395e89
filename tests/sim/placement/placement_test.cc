// Measures levelling by load through the real controller, and prints the figures.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "tests/sim/placement/placement_world.h"

namespace kvorum::sim {
namespace {

constexpr std::array kSkewNames = {"log-normal", "Zipf", "equal"};
constexpr Duration kWarmUp = std::chrono::minutes(30);

// Returns the means of one hour's figures over `seed_count` seeds.
PlacementWorld::Figures MeasurePlacement(PlacementSetup setup, int seed_count) {
  PlacementWorld::Figures mean;
  for (setup.seed = 1; setup.seed <= static_cast<uint64_t>(seed_count); ++setup.seed) {
    PlacementWorld world(setup);
    const bool is_long = setup.levels_by_load || setup.swing > 0;
    world.Run(is_long ? kWarmUp : std::chrono::minutes(1));
    const PlacementWorld::Figures figures = world.Run(std::chrono::minutes(is_long ? 60 : 1));
    mean.peak_use += figures.peak_use / seed_count;
    mean.lower_bound += figures.lower_bound / seed_count;
    mean.moved_percent += figures.moved_percent / seed_count;
    mean.longest_round_ms = std::max(mean.longest_round_ms, figures.longest_round_ms);
    if (setup.drift == 0 && setup.swing == 0) {
      world.FailOver();
      EXPECT_EQ(world.Run(std::chrono::minutes(1)).moved_percent, 0) << "seed " << setup.seed;
      // The first estimates are noisy, but must not move more than later ones may.
      EXPECT_LE(world.Run(std::chrono::minutes(2)).moved_percent, 0.1) << "seed " << setup.seed;
    }
  }
  fmt::print(
      "{} on {}, {}, drift {}, by {}: peak {:.2f}, lower bound {:.2f}, {:.1f}% moved, longest "
      "round {:.1f} ms\n",
      setup.partition_count, setup.node_count, kSkewNames.at(setup.skew), setup.drift,
      setup.levels_by_load ? "load" : "count", mean.peak_use, mean.lower_bound, mean.moved_percent,
      mean.longest_round_ms);
  return mean;
}

// `allowance` multiplies the lower bound, which exceeds 1 if a partition is too hot for any node.
void ExpectEvenLoad(int partition_count, int node_count, double allowance, int seed_count) {
  for (const PlacementSetup::Skew skew : {PlacementSetup::kLogNormal, PlacementSetup::kZipf}) {
    PlacementSetup setup{partition_count, node_count, skew};
    const PlacementWorld::Figures drifting = MeasurePlacement(setup, seed_count);
    EXPECT_LE(drifting.peak_use, allowance * drifting.lower_bound);
    EXPECT_LE(drifting.moved_percent, 25);
    setup.drift = 0;
    EXPECT_LE(MeasurePlacement(setup, seed_count).moved_percent, 3);
    setup.levels_by_load = false;
    EXPECT_EQ(MeasurePlacement(setup, seed_count).moved_percent, 0);
  }
}

TEST(PlacementTest, SixtyPartitionsOnFourNodes) { ExpectEvenLoad(60, 4, 1.15, 3); }

void ExpectFewMovesForSwings(int partition_count, int node_count, int seed_count) {
  for (const auto skew : {PlacementSetup::kEqual, PlacementSetup::kLogNormal}) {
    PlacementSetup setup{partition_count, node_count, skew, /*drift=*/0};
    setup.swing = 0.3;
    const PlacementWorld::Figures by_load = MeasurePlacement(setup, seed_count);
    EXPECT_LE(by_load.moved_percent, 10);
    setup.levels_by_load = false;
    // With equal rates, no placement is better than the one by count.
    EXPECT_LE(by_load.peak_use, MeasurePlacement(setup, seed_count).peak_use + 0.005);
  }
}

TEST(PlacementTest, SwingsOfAMinuteMoveLittle) { ExpectFewMovesForSwings(60, 4, 3); }

TEST(PlacementTest, TheUnitOfLoadDoesNotMatter) {
  PlacementSetup setup{60, 4};
  const double peak_use = MeasurePlacement(setup, 1).peak_use;
  setup.unit = 1.0 / (1 << 20);
  EXPECT_EQ(MeasurePlacement(setup, 1).peak_use, peak_use);
}

TEST(LargePlacementTest, SwingsOfAMinuteMoveLittle) {
  ExpectFewMovesForSwings(60, 4, 30);
  ExpectFewMovesForSwings(1'000, 50, 1);
}

TEST(LargePlacementTest, SixtyPartitionsOnFourNodes) { ExpectEvenLoad(60, 4, 1.15, 30); }

TEST(LargePlacementTest, AThousandPartitionsOnFiftyNodes) { ExpectEvenLoad(1'000, 50, 1.15, 3); }

TEST(LargePlacementTest, TenThousandPartitionsOnAThousandNodes) {
  ExpectEvenLoad(10'000, 1'000, 1.25, 1);
}

}  // namespace
}  // namespace kvorum::sim
