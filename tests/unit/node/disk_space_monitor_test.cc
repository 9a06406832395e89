#include "server/node/disk_space_monitor.h"

#include <gtest/gtest.h>

#include "server/base/errors.h"

namespace kvorum {
namespace {

using std::chrono::seconds;

constexpr int64_t kMiB = 1 << 20;
constexpr int64_t kGiB = 1 << 30;

class DiskSpaceMonitorTest : public testing::Test {
 protected:
  // Reports the same measurement `times` times, one second apart, and returns the resulting level.
  DiskLevel See(int64_t free_bytes, int times = 1) {
    for (int i = 0; i < times; ++i) {
      now_ += seconds(1);
      room_.BeginCheck(snapshot_written_bytes_);
      room_.OnMeasured(now_,
                       {.size_bytes = size_, .free_bytes = free_bytes, .needed_bytes = needed_},
                       snapshot_bytes_);
    }
    return room_.level();
  }

  DiskSpaceMonitor room_{DiskSpaceConfig()};
  TimePoint now_{};
  int64_t size_ = 100 * kGiB;
  int64_t needed_ = 25 * kMiB;
  int64_t snapshot_bytes_ = kMiB;
  int64_t snapshot_written_bytes_ = 0;
};

TEST_F(DiskSpaceMonitorTest, LevelsGoDownAtTheSecondSight) {
  EXPECT_EQ(See(50 * kGiB), DiskLevel::kAmple);
  EXPECT_EQ(room_.reserve_bytes(), 256 * kMiB);
  EXPECT_EQ(See(10 * kMiB), DiskLevel::kAmple);
  EXPECT_EQ(See(400 * kMiB), DiskLevel::kLow) << "the lesser of the two";
  EXPECT_EQ(See(200 * kMiB, 2), DiskLevel::kShort);
  EXPECT_EQ(See(20 * kMiB, 2), DiskLevel::kFull);
}

TEST_F(DiskSpaceMonitorTest, RoomCountsWhenItHasLastedAndIsMoreThanTheBound) {
  See(50 * kGiB);
  ASSERT_EQ(See(200 * kMiB, 2), DiskLevel::kShort);
  EXPECT_EQ(See(260 * kMiB, 60), DiskLevel::kShort) << "hardly more than the reserve";
  EXPECT_EQ(See(50 * kGiB, 8), DiskLevel::kShort);
  EXPECT_EQ(See(200 * kMiB), DiskLevel::kShort);
  EXPECT_EQ(See(50 * kGiB, 10), DiskLevel::kShort) << "it begins anew";
  EXPECT_EQ(See(50 * kGiB), DiskLevel::kAmple);
}

TEST_F(DiskSpaceMonitorTest, TheReserveHoldsTheNextSnapshotOnAnyDisk) {
  size_ = kGiB;
  See(kGiB / 2);
  EXPECT_EQ(room_.reserve_bytes(), kGiB / 10);
  snapshot_bytes_ = 320 * kMiB;
  See(kGiB / 2);
  EXPECT_EQ(room_.reserve_bytes(), (320 + 25 + 20) * kMiB);
  EXPECT_TRUE(room_.FitsSnapshot(snapshot_bytes_));
  See(340 * kMiB);
  EXPECT_FALSE(room_.FitsSnapshot(snapshot_bytes_));
}

TEST_F(DiskSpaceMonitorTest, TheLogCannotOutrunTheMeasurements) {
  See(50 * kGiB);
  ASSERT_EQ(See(271 * kMiB, 2), DiskLevel::kLow);
  EXPECT_TRUE(room_.MayAppend(5 * kMiB));
  EXPECT_FALSE(room_.MayAppend(6 * kMiB));
  EXPECT_GT(room_.NextCheck(), now_);
  room_.OnLogWritten(8 * kMiB);
  EXPECT_LE(room_.NextCheck(), now_);
  EXPECT_EQ(See(255 * kMiB), DiskLevel::kShort) << "its own writes count at the first measurement";
  EXPECT_TRUE(room_.MayAppend(kMiB)) << "deletions continue";
}

TEST_F(DiskSpaceMonitorTest, ASnapshotStartsHalfwayToTheReserveAndMayUseIt) {
  snapshot_bytes_ = 320 * kMiB;
  See(50 * kGiB);
  ASSERT_EQ(See(465 * kMiB, 2), DiskLevel::kLow);
  EXPECT_FALSE(room_.NeedsSnapshot(100 * kMiB));
  EXPECT_TRUE(room_.NeedsSnapshot(101 * kMiB));
  snapshot_written_bytes_ = 300 * kMiB;
  EXPECT_EQ(See(165 * kMiB, 2), DiskLevel::kLow);
  EXPECT_EQ(room_.LogCapacity(/*is_snapshot_running=*/true), 60 * kMiB);
  snapshot_written_bytes_ = 0;
  room_.OnSnapshotMade(now_, snapshot_bytes_);
  EXPECT_EQ(See(145 * kMiB, 3), DiskLevel::kLow) << "the older files are about to be deleted";
  EXPECT_EQ(See(145 * kMiB, 3), DiskLevel::kShort) << "they have stayed";
}

TEST_F(DiskSpaceMonitorTest, ADiskThatWasNearlyFullAtTheStartGoesOn) {
  EXPECT_EQ(See(100 * kMiB, 100), DiskLevel::kAmple);
  EXPECT_EQ(See(60 * kMiB, 2), DiskLevel::kLow);
  EXPECT_EQ(See(40 * kMiB, 2), DiskLevel::kShort);
}

TEST_F(DiskSpaceMonitorTest, OnlyAMajorityWithoutRoomForbidsGrowth) {
  std::vector<raft::Voter> voters;
  for (int32_t id = 1; id <= 3; ++id) {
    voters.push_back({.key = {.node_id = NodeId(id)}, .address = {}});
  }
  const raft::VoterSet set(voters);
  const ReplicaKey self = voters[0].key;
  See(50 * kGiB);
  EXPECT_TRUE(room_.CheckGrowth(self, set).ok());
  room_.NoteVoter(voters[1].key, /*has_room=*/false);
  EXPECT_TRUE(room_.CheckGrowth(self, set).ok());
  See(100 * kMiB, 2);
  EXPECT_EQ(GetErrorReason(room_.CheckGrowth(self, set)), ErrorReason::DISK_SPACE_LOW);
  room_.NoteVoter(voters[1].key, /*has_room=*/true);
  EXPECT_TRUE(room_.CheckGrowth(self, set).ok());
  See(30 * kMiB);
  EXPECT_EQ(GetErrorReason(room_.CheckGrowth(self, set)), ErrorReason::LEADER_NOT_AVAILABLE)
      << "the leader keeps the space for its snapshot until it has handed over";
}

TEST_F(DiskSpaceMonitorTest, TheSpareSpaceIsThatOfAMajority) {
  std::vector<raft::Voter> voters;
  for (int32_t id = 1; id <= 3; ++id) {
    voters.push_back({.key = {.node_id = NodeId(id)}, .address = {}});
  }
  const raft::VoterSet set(voters);
  const ReplicaKey self = voters[0].key;
  See(50 * kGiB);
  ASSERT_EQ(See(300 * kMiB, 2), DiskLevel::kLow);
  EXPECT_GT(room_.SpareBytesOfMajority(self, set), size_);
  EXPECT_EQ(room_.SpareBytesOfMajority(self, raft::VoterSet({voters[0]})), 44 * kMiB);
  room_.NoteVoter(voters[1].key, /*has_room=*/true, 100 * kMiB);
  EXPECT_EQ(room_.SpareBytesOfMajority(self, set), 100 * kMiB);
  room_.NoteVoter(voters[1].key, /*has_room=*/false);  // as 0.7.0 reports it
  EXPECT_EQ(room_.SpareBytesOfMajority(self, set), 44 * kMiB);
  See(100 * kMiB, 2);
  EXPECT_EQ(room_.SpareBytesOfMajority(self, set), 0);
  room_.NoteVoter(voters[1].key, /*has_room=*/true);
  EXPECT_GT(room_.SpareBytesOfMajority(self, set), size_);
}

}  // namespace
}  // namespace kvorum
