#include "client/cli/generations.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvorum::client::cli {
namespace {

ControllerReply MemberOf(uint64_t generation, bool has_leader, bool is_restored = false) {
  ControllerReply reply;
  v1::DescribeQuorumResponse& view = reply.answer.emplace();
  view.mutable_header()->mutable_applied()->set_generation(generation);
  view.mutable_header()->set_leader_id(has_leader ? 1 : -1);
  view.set_log_end_offset(5);
  view.add_voters()->set_directory_id(std::to_string(generation));
  view.mutable_generation_summary()->set_is_restored(is_restored);
  return reply;
}

TEST(GenerationsTest, ANewClusterDoesNotReplaceOneWithoutALeader) {
  const Generations result = CompareGenerations({MemberOf(1, true), MemberOf(2, false)});
  EXPECT_EQ(result.kind, Generations::kRivals);
  EXPECT_THAT(result.problem, ::testing::HasSubstr("5 further records"));
}

TEST(GenerationsTest, ARestoreReplacesOnlyAGenerationWithoutALeader) {
  const ControllerReply restored = MemberOf(2, true, /*is_restored=*/true);
  EXPECT_EQ(CompareGenerations({MemberOf(1, false), restored}).successor, 2U);
  EXPECT_EQ(CompareGenerations({MemberOf(1, true), restored}).kind, Generations::kRivals);
  EXPECT_EQ(CompareGenerations({MemberOf(2, false), restored, {}}).kind, Generations::kOne);
}

}  // namespace
}  // namespace kvorum::client::cli
