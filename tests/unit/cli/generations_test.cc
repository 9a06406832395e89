#include "client/cli/generations.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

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

ControllerReply ControllerAt(uint64_t process, int32_t leader, int32_t epoch, int64_t offset) {
  ControllerReply reply = MemberOf(1, /*has_leader=*/false);
  reply.endpoint = "c" + std::to_string(process);
  reply.answer->set_process_id(process);
  reply.answer->set_active_controller(std::cmp_equal(process, leader));
  v1::ResponseHeader& header = *reply.answer->mutable_header();
  header.set_leader_id(leader);
  header.set_leader_epoch(epoch);
  header.mutable_applied()->set_epoch(epoch);
  header.mutable_applied()->set_offset(offset);
  return reply;
}

TEST(GenerationsTest, AShorterLogWithALaterEpochIsARival) {
  EXPECT_EQ(CompareGenerations({ControllerAt(1, 1, 9, 10), ControllerAt(2, 2, 5, 50)}).kind,
            Generations::kRivals);
  EXPECT_EQ(CompareGenerations({ControllerAt(1, 1, 4, 10), ControllerAt(2, 2, 5, 50)}).kind,
            Generations::kOne);
}

TEST(GenerationsTest, AFollowerThatNeverMetTheRivalStaysWithItsLeader) {
  ControllerReply leader = ControllerAt(2, 2, 5, 50);
  leader.answer->add_rivals()->set_process_id(1);
  const Generations result =
      CompareGenerations({ControllerAt(1, 1, 9, 70), ControllerAt(3, 2, 5, 49), leader});
  EXPECT_EQ(result.kind, Generations::kRivals);
  EXPECT_THAT(result.problem, ::testing::HasSubstr("At c2,c3: a leader"));
}

TEST(GenerationsTest, ARestoreDoesNotReplaceASoleVoterThatHasYielded) {
  ControllerReply yielded = MemberOf(1, /*has_leader=*/false);
  yielded.answer->set_yielded_to(2);
  const Generations result = CompareGenerations({yielded, MemberOf(2, true, /*is_restored=*/true)});
  EXPECT_EQ(result.kind, Generations::kRivals);
  EXPECT_THAT(result.problem, ::testing::HasSubstr("when node 2 called it"));
}

}  // namespace
}  // namespace kvorum::client::cli
