#include "server/kafka/take_over/cluster_usage.h"

#include <gtest/gtest.h>

namespace kvorum {
namespace {

constexpr uint64_t kUnusedHash = 7;

struct MemberProgress {
  int64_t recovered = 0;
  int64_t applied = 0;
  int64_t log_end = 0;
  uint64_t hash = kUnusedHash;
};

ClusterUsage UsageAt(const MemberProgress& progress) {
  MemberFacts facts;
  facts.raft.recovered_end_offset = Offset(progress.recovered);
  facts.raft.log_end.offset = Offset(progress.log_end);
  facts.applied_end = Offset(progress.applied);
  facts.client_state_hash = progress.hash;
  return UsageOf(facts, kUnusedHash);
}

TEST(ClusterUsageTest, ANewMemberNeedsNoLeaderWhileItCatchesUp) {
  EXPECT_EQ(UsageAt({.hash = 0}), ClusterUsage::kUnused);
  EXPECT_EQ(UsageAt({.log_end = 100, .hash = 0}), ClusterUsage::kUnused);
  EXPECT_EQ(UsageAt({.applied = 108, .log_end = 110}), ClusterUsage::kUnused);
  EXPECT_EQ(UsageAt({.recovered = 100, .applied = 100, .log_end = 101}), ClusterUsage::kUnused);
}

TEST(ClusterUsageTest, ARestartedMemberMustApplyWhatRemainsOfItsLog) {
  EXPECT_EQ(UsageAt({.recovered = 110, .log_end = 110}), ClusterUsage::kUnknown);
  EXPECT_EQ(UsageAt({.recovered = 110, .applied = 109, .log_end = 111}), ClusterUsage::kUnknown);
  EXPECT_EQ(UsageAt({.recovered = 110, .applied = 105, .log_end = 105}), ClusterUsage::kUnused);
}

TEST(ClusterUsageTest, AnAppliedWriteMakesTheClusterUsed) {
  EXPECT_EQ(UsageAt({.applied = 108, .log_end = 110, .hash = 8}), ClusterUsage::kUsed);
}

}  // namespace
}  // namespace kvorum
