// Raft rule E12.
#include <gtest/gtest.h>

#include <set>

#include "server/raft/raft_state.h"
#include "tests/protocol/raft_harness.h"

namespace kvorum::raft {
namespace {

// Returns the epoch that a sole voter leads if it starts `age_s` after its last record of epoch 1.
int32_t EpochAfterPause(int64_t age_s, bool serves_kafka = true) {
  constexpr int64_t kLastAppendMs = 1'800'000'000'000;
  TestNode node(1, VotersUpTo(1));
  node.RunFor(std::chrono::seconds(5));
  RecoveredState copy = node.disk().Recover();
  copy.last_append_time_ms = kLastAppendMs;
  node.config().starts_at_clock_epoch = serves_kafka;
  RaftCore core(node.config(), copy, Random(1), TimePoint());
  for (Now now{TimePoint(), kLastAppendMs + age_s * 1'000}; !core.is_leader();
       now.now += std::chrono::seconds(1)) {
    core.Step(now, TimerFired{});
    while (const std::optional<Effects> effects = core.TakeEffects()) {
      for (const StorageWrite& write : effects->writes) {
        core.Step(now, WriteDone{write.id});
      }
    }
  }
  return core.epoch().value();
}

TEST(EpochSkipTest, FirstCandidacySkipsTheAgeOfTheLastRecord) {
  EXPECT_EQ(EpochAfterPause(3'600), 3'602);
}

TEST(EpochSkipTest, StartsFromOneCopyDifferAtAnyAge) {
  std::set<int32_t> epochs;
  for (int64_t day = 1; day <= 100; ++day) {
    EXPECT_TRUE(epochs.insert(EpochAfterPause(day * 86'400)).second) << day;
  }
}

TEST(EpochSkipTest, WrongClockNeitherLowersNorExhaustsTheEpoch) {
  EXPECT_EQ(EpochAfterPause(-3'600), EpochAfterPause(3'600, /*serves_kafka=*/false));
  EXPECT_LT(EpochAfterPause(int64_t{1} << 40), kMaxEpochJump);
}

}  // namespace
}  // namespace kvorum::raft
