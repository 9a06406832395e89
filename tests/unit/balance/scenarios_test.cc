#include "tests/unit/balance/scenarios.h"

namespace kvorum::controller {
namespace {

// balance_bench runs the same scenarios with 20 seeds.
class BalanceScenarioTest : public testing::TestWithParam<size_t> {};

TEST_P(BalanceScenarioTest, ReachesAnEvenResultWithFewCopies) {
  const Scenario& scenario = kScenarios.at(GetParam());
  ScenarioResult result;
  ScenarioRun(scenario, /*seed=*/1, result).Execute();
  EXPECT_GE(result.least_bytes, 1 - scenario.tolerance);
  EXPECT_LE(result.most_bytes, 1 + scenario.tolerance);
  if (scenario.bulky_partitions == 0) {
    EXPECT_LT(result.replicas_off_share, scenario.is_placed_by_kafka ? 2.999 : 1.999);
  }
  EXPECT_LE(result.extra_leaders, 1);
  EXPECT_LE(result.writes, 1.05);
  EXPECT_NEAR(result.copied_over_dry_run, 1, scenario.tolerance);
  if (scenario.is_placed_by_kafka) {
    EXPECT_LE(result.copied_over_gained, 1.5);
    EXPECT_LE(result.copied_over_stored, scenario.has_similar_topics ? 0.08 : 1);
  } else {
    EXPECT_NEAR(result.copied_over_needed, 1, scenario.removed > 0 ? 0.001 : scenario.tolerance);
  }
  EXPECT_LE(result.fullest_disk, 0.8);
  EXPECT_EQ(result.weakened_racks, 0);
  EXPECT_EQ(result.unreached, 0);
  EXPECT_EQ(result.second_changes, 0);
}

INSTANTIATE_TEST_SUITE_P(All, BalanceScenarioTest, testing::Range<size_t>(0, kScenarios.size()),
                         [](const auto& test) { return kScenarios.at(test.param).name; });

}  // namespace
}  // namespace kvorum::controller
