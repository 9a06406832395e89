#include "gtest/gtest.h"
#include "server/faults/fault_plan.h"

namespace kvorum::faults {
namespace {

std::string FirstSteps(uint64_t seed) {
  FaultPlan plan(seed, 3, *KindsWithout({}));
  std::string text;
  for (int i = 0; i < 4; ++i) {
    text += ToText(plan.Next()) + "\n";
  }
  return text;
}

// A seed must keep producing the same steps, because bug reports quote seeds.
TEST(TroublePlanTest, ASeedStandsForItsSteps) {
  EXPECT_EQ(FirstSteps(1),
            "step 1 leader-down: node 1 is unreachable for 1200 ms, then node 3 leads\n"
            "step 2 silence: streams stay open and deliver nothing\n"
            "step 3 unregister: brokers are unregistered\n"
            "step 4 lost-answers: every other answer is lost for 1589 ms\n");
  EXPECT_NE(FirstSteps(2), FirstSteps(1));
}

TEST(TroublePlanTest, EachRoundHasEveryKindThatIsLeftIn) {
  const std::set<Kind> kinds = *KindsWithout({"silence", "reset"});
  EXPECT_EQ(kinds.size(), kKindNames.size() - 2);
  EXPECT_FALSE(kinds.contains(Kind::kSilence));
  FaultPlan plan(7, 3, kinds);
  for (int round = 0; round < 20; ++round) {
    std::set<Kind> seen;
    for (size_t i = 0; i < kinds.size(); ++i) {
      seen.insert(plan.Next().kind);
    }
    EXPECT_EQ(seen, kinds);
  }
}

TEST(TroublePlanTest, TheLeaderGoesDownAndAFollowerFallsBehind) {
  for (const int32_t node_count : {3, 4, 7}) {
    FaultPlan plan(7, node_count, {Kind::kLeaderDown, Kind::kNodeBehind});
    std::set<int32_t> leaders;
    for (int i = 0; i < 200; ++i) {
      const int32_t before = plan.leader();
      const Step step = plan.Next();
      EXPECT_NE(step.node, step.leader);
      EXPECT_EQ(before, step.kind == Kind::kLeaderDown ? step.node : step.leader);
      leaders.insert(step.leader);
    }
    EXPECT_EQ(*leaders.begin(), 1);
    EXPECT_EQ(*leaders.rbegin(), node_count);
  }
}

}  // namespace
}  // namespace kvorum::faults
