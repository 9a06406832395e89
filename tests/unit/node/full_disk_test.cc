// Tests nodes whose disks another program fills: which requests are rejected, which still work, and
// that the nodes recover automatically.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/unit/node/test_cluster.h"

namespace kvorum {
namespace {

using std::chrono::seconds;

constexpr int64_t kDisk = 10'000'000;
constexpr int64_t kReserve = 1'000'000;
constexpr int64_t kNeeded = 100'000;
constexpr int64_t kShortOfRoom = 500'000;

class FullDisksTest : public testing::Test {
 protected:
  FullDisksTest() {
    cluster.base_config.disk_space.reserve_bytes = kReserve;
    cluster.base_config.snapshots.max_log_bytes = 1 << 30;
  }
  void StartAll() {
    cluster.StartAll();
    for (int32_t id = 1; id <= cluster.size(); ++id) {
      SetFree(id, kDisk);
    }
    leader = cluster.Elect();
  }
  void SetFree(int32_t id, int64_t bytes) {
    cluster.at(id).storage().SetSpace(
        {.size_bytes = kDisk, .free_bytes = bytes, .needed_bytes = kNeeded});
  }
  int32_t Other(int32_t n) const { return (leader + n - 1) % cluster.size() + 1; }
  CommandAnswer Run(const controller::Command& command) {
    CommandAnswer answer = cluster.Submit(leader, command);
    cluster.Settle();
    return answer;
  }
  CommandAnswer Put(const std::string& value = "value") { return Run(PutRequest("key", value)); }
  const raft::RaftCore& core(int32_t id) { return cluster.at(id).node().core(); }
  bool HaveSameLog() {
    return core(1).log_end_offset() == core(2).log_end_offset() &&
           core(2).log_end_offset() == core(3).log_end_offset();
  }

  TestCluster cluster{3};
  int32_t leader = 0;
};

TEST_F(FullDisksTest, OneWithoutRoomRefusesNothing) {
  StartAll();
  SetFree(Other(1), kShortOfRoom);
  cluster.RunFor(seconds(5));
  EXPECT_TRUE(Put()->is_ok());
  EXPECT_FALSE(cluster.at(leader).node().is_read_only());
}

TEST_F(FullDisksTest, AMajorityWithoutRoomRefusesWhatGrowsAndNothingElse) {
  StartAll();
  ASSERT_TRUE(Put("a value")->is_ok());
  SetFree(Other(1), kShortOfRoom);
  SetFree(Other(2), kShortOfRoom);
  EXPECT_TRUE(Put("a longer value")->is_ok()) << "a moment proves nothing";
  cluster.RunFor(seconds(5));
  EXPECT_TRUE(cluster.at(leader).node().is_read_only());
  EXPECT_EQ(Put("another value, longer than the first")->reason(), ErrorReason::DISK_SPACE_LOW);
  EXPECT_EQ(Put("small")->reason(), ErrorReason::DISK_SPACE_LOW) << "it would grow the log";
  v1::DeleteEntryRequest deletion;
  deletion.set_key("key");
  EXPECT_TRUE(Run(deletion)->is_ok());
  SetFree(Other(2), kDisk);
  cluster.RunFor(seconds(15));
  EXPECT_TRUE(Put()->is_ok());
}

TEST_F(FullDisksTest, WhoHasNoRoomLetsAnotherLead) {
  StartAll();
  const int32_t first = leader;
  SetFree(first, kShortOfRoom);
  cluster.RunUntil([&] { return !core(first).is_leader(); });
  leader = cluster.Elect();
  EXPECT_NE(leader, first);
  EXPECT_TRUE(Put()->is_ok());
}

TEST_F(FullDisksTest, AFullFollowerStandsStillAndCatchesUp) {
  StartAll();
  const int32_t full = Other(1);
  SetFree(full, 0);
  cluster.RunFor(seconds(5));
  const Offset end = core(full).log_end_offset();
  const Epoch epoch = core(leader).epoch();
  for (int i = 0; i < 5; ++i) {
    ASSERT_TRUE(Put()->is_ok());
    cluster.RunFor(seconds(2));
  }
  EXPECT_EQ(core(full).log_end_offset(), end);
  EXPECT_EQ(core(full).leader_id(), NodeId(leader));
  EXPECT_EQ(core(leader).epoch(), epoch) << "it disturbs nobody";
  SetFree(full, kDisk);
  cluster.RunUntil([this] { return HaveSameLog(); });
}

TEST_F(FullDisksTest, WhoHasNoRoomForASnapshotAppliesNothingOfAnotherHistory) {
  cluster.base_config.snapshots.max_log_bytes = 300;
  cluster.base_config.snapshots.retention_bytes = 300;
  StartAll();
  const int32_t lost = leader;
  ASSERT_TRUE(Put("committed")->is_ok());
  const Offset committed = core(lost).log_end_offset();
  cluster.Kill(Other(1));
  cluster.Kill(Other(2));
  EXPECT_TRUE(Put("never committed")->is_waiting());
  ASSERT_GT(core(lost).log_end_offset(), committed);
  cluster.Kill(lost);
  cluster.Start(Other(1));
  cluster.Start(Other(2));
  leader = cluster.Elect();
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(Put()->is_ok());
  }
  ASSERT_GT(core(leader).log_start_offset(), committed + 1);
  cluster.Start(lost);
  SetFree(lost, 0);
  cluster.RunFor(seconds(30));
  EXPECT_LE(cluster.at(lost).node().committed_image()->provenance().end_offset, committed);
  SetFree(lost, kDisk);
  cluster.RunUntil([this] { return HaveSameLog(); });
}

TEST_F(FullDisksTest, AnAnswerThatIsHeldBackIsNotLostOverALateOne) {
  StartAll();
  const int32_t full = Other(1);
  SetFree(full, 0);
  cluster.RunFor(seconds(5));
  ASSERT_TRUE(Put()->is_ok());
  raft::FetchResponse late;  // to a request that has failed meanwhile
  late.snapshot_id = SnapshotId();
  cluster.at(full).node().HandleRaftResponse(cluster.now, NodeId(leader), {}, late);
  const TimePoint end = cluster.now.now + seconds(20);
  bool has_followed = true;
  cluster.RunUntil([&] {
    has_followed = has_followed && core(full).hears_leader();
    return cluster.now.now >= end;
  });
  EXPECT_TRUE(has_followed);
}

TEST_F(FullDisksTest, AllOfThemFullStillServeReads) {
  StartAll();
  ASSERT_TRUE(Put()->is_ok());
  for (int32_t id = 1; id <= 3; ++id) {
    SetFree(id, 0);
  }
  cluster.RunFor(seconds(5));
  const Offset end = core(leader).log_end_offset();
  EXPECT_TRUE(absl::IsUnavailable(Put()->status()));
  v1::GetEntryRequest get;
  get.set_key("key");
  const QueryAnswer read = cluster.Query(leader, get);
  cluster.RunFor(seconds(1));
  EXPECT_TRUE(read->is_ok()) << read->status();
  cluster.RunFor(seconds(60));
  EXPECT_EQ(core(leader).log_end_offset(), end) << "nothing is appended";
  const int32_t killed = leader;
  const int32_t survivor = Other(1);
  cluster.Kill(killed);
  cluster.RunUntil([&] {
    return core(survivor).hears_leader() && core(survivor).leader_id() != NodeId(killed);
  });
  const QueryAnswer second = cluster.Query(core(survivor).leader_id()->value(), get);
  cluster.RunFor(seconds(1));
  EXPECT_TRUE(second->is_ok()) << "an election commits: " << second->status();
  cluster.Start(killed);
  for (int32_t id = 1; id <= 3; ++id) {
    SetFree(id, kDisk);
  }
  cluster.RunFor(seconds(15));
  leader = cluster.Elect();
  EXPECT_TRUE(Put()->is_ok());
}

TEST_F(FullDisksTest, ASnapshotWithoutRoomIsMadeLater) {
  cluster.base_config.snapshots.max_log_bytes = 300;
  StartAll();
  const int32_t full = Other(1);
  SetFree(full, 0);  // the snapshot hits this before the next measurement
  for (int i = 0; i < 10; ++i) {
    ASSERT_TRUE(Put()->is_ok());
  }
  EXPECT_GT(cluster.at(full).given_up, 0);
  EXPECT_TRUE(cluster.at(full).failures.empty());
  EXPECT_TRUE(core(full).snapshots().empty());
  SetFree(full, kDisk);
  cluster.RunUntil([&] { return !core(full).snapshots().empty(); });
}

TEST_F(FullDisksTest, ALowDiskDeletesTheLogBeforeItsFirstSnapshot) {
  cluster.base_config.snapshots.max_log_bytes = 1000;
  StartAll();
  ASSERT_TRUE(Put(std::string(1000, 'v'))->is_ok());
  ASSERT_EQ(core(leader).snapshots().size(), 1U);
  ASSERT_EQ(core(leader).log_start_offset(), Offset(0));
  SetFree(leader, kReserve * 3 / 2);
  cluster.RunFor(seconds(5));
  EXPECT_EQ(core(leader).log_start_offset(), core(leader).snapshots().front().id.offset);
}

TEST_F(FullDisksTest, ACopyWithoutRoomIsMadeLater) {
  cluster.base_config.snapshots.max_log_bytes = 300;
  cluster.base_config.snapshots.retention_bytes = 300;
  StartAll();
  const int32_t late = Other(1);
  cluster.Kill(late);
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(Put()->is_ok());
  }
  cluster.Start(late);
  SetFree(late, 0);
  cluster.RunFor(seconds(30));
  EXPECT_TRUE(cluster.at(late).failures.empty());
  EXPECT_LT(core(late).log_end_offset(), core(leader).log_end_offset());
  SetFree(late, kDisk);
  cluster.RunUntil([this] { return HaveSameLog(); });
}

}  // namespace
}  // namespace kvorum
