#include "server/base/fair_queue.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>

namespace kvorum {
namespace {

// Each item is its own cost.
class FairQueueTest : public ::testing::Test {
 protected:
  void Push(int owner, int count, int cost) {
    for (int i = 0; i < count; ++i) {
      queue_.Push(owner, cost);
    }
  }
  // Returns the owners of the next `count` turns, or of fewer if no owner is ready.
  std::string Run(int count) {
    std::string owners;
    for (; count > 0 && queue_.has_ready(); --count) {
      const auto [owner, cost] = queue_.Pop().value();
      queue_.Charge(owner, cost);
      owners += static_cast<char>(owner);
    }
    return owners;
  }

  FairQueue<int, int, int> queue_;
};

TEST_F(FairQueueTest, OwnersGetEqualCostsAndNotEqualCounts) {
  Push('a', 100, 500);
  Push('b', 1'000, 5);
  EXPECT_EQ(std::ranges::count(Run(505), 'a'), 5);
}

TEST_F(FairQueueTest, ANewOwnerRunsNextButGetsNoCreditForItsIdleTime) {
  Push('a', 1'000, 10);
  Run(500);
  Push('b', 100, 10);
  EXPECT_EQ(Run(6), "bababa");
}

TEST_F(FairQueueTest, AnOwnerGetsNoTurnUntilItIsCharged) {
  Push('a', 2, 1);
  Push('b', 2, 100);
  ASSERT_EQ(queue_.Pop().value().owner, 'a');
  Push('a', 1, 1);
  EXPECT_EQ(Run(10), "bb");
  queue_.Charge('a', 1);
  EXPECT_EQ(Run(10), "aa");
  EXPECT_TRUE(queue_.empty());
}

TEST_F(FairQueueTest, AnItemCanReturnToTheFrontOfItsOwner) {
  queue_.Push('a', 2);
  queue_.PushFront('a', 1);
  EXPECT_EQ(queue_.Pop().value().item, 1);
}

TEST_F(FairQueueTest, NoOwnerStarvesIfOnlyOneItemOfEachRoundRuns) {
  constexpr int kOwners = 1'000;
  std::set<int> served;
  for (int round = 0; round < kOwners; ++round) {
    for (int owner = 0; owner < kOwners; ++owner) {
      queue_.Push(owner, 7);
    }
    const auto [owner, cost] = queue_.Pop().value();
    queue_.Charge(owner, cost);
    served.insert(owner);
    queue_.DropReady();
    ASSERT_TRUE(queue_.empty());
  }
  EXPECT_EQ(served.size(), kOwners);
}

TEST_F(FairQueueTest, ForgettingIdleOwnersKeepsTheBusyOnes) {
  Push('a', 1, 1);
  ASSERT_EQ(queue_.Pop().value().owner, 'a');
  Push('b', 2, 1'000);
  ASSERT_EQ(Run(1), "b");
  for (int owner = 1'000; owner < 10'000; ++owner) {
    Push(owner, 1, 1);
    ASSERT_EQ(Run(1), std::string(1, static_cast<char>(owner)));
  }
  queue_.Charge('a', 1);
  EXPECT_EQ(Run(10), "b");
}

}  // namespace
}  // namespace kvorum
