#include "storage/rocksdb/snapshot_pace.h"

#include "gtest/gtest.h"

namespace kvorum {
namespace {

constexpr Duration kChunkWork = std::chrono::milliseconds(2);

TEST(SnapshotRestsTest, RestsOnlyWhileSomebodyWrites) {
  SnapshotRests rests;
  EXPECT_EQ(rests.After({kChunkWork, 1000, 0}), Duration::zero());
  EXPECT_EQ(rests.After({kChunkWork, 1000, 10}), kChunkWork * SnapshotRests::kRestPerWork);
  EXPECT_EQ(rests.After({kChunkWork, 1000, 0}), Duration::zero());
}

TEST(SnapshotRestsTest, HurriesUntilItIsAheadOfTheLog) {
  SnapshotRests rests;
  EXPECT_EQ(rests.After({kChunkWork, 1000, 2500}), Duration::zero());
  EXPECT_EQ(rests.After({kChunkWork, 1000, 10}), Duration::zero());
  EXPECT_GT(rests.After({kChunkWork, 1000, 10}), Duration::zero());
}

TEST(SnapshotRestsTest, ALargeOneIsLateByNoMoreThanTheLimit) {
  SnapshotRests rests;
  Duration sum{};
  for (int chunk = 0; chunk < 10'000; ++chunk) {
    sum += rests.After({kChunkWork, 1000, 10});
  }
  EXPECT_EQ(sum, SnapshotRests::kMaxInAll);
}

}  // namespace
}  // namespace kvorum
