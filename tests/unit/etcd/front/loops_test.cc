// The state that the loops of a member share.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <variant>
#include <vector>

#include "client/common/traffic/merge_traffic.h"
#include "server/etcd/front/fact_board.h"
#include "server/etcd/front/merged_reports.h"
#include "server/etcd/front/shared_context.h"

namespace kvorum::etcd {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

std::vector<size_t> WokenBy(FactBoard& board) {
  std::vector<size_t> woken;
  board.Publish([&woken](size_t loop) { woken.push_back(loop); });
  return woken;
}

TEST(FactBoardTest, ALoopCatchesUpOnceAnotherHasTakenTheState) {
  FactBoard board(2);
  board.AddState(SpareMemory{7});
  board.AddOutcome(0, WriteFinished{.id = 1, .result = std::nullopt});
  board.AddOutcome(1, WriteFinished{.id = 2, .result = std::nullopt});
  WokenBy(board);
  EXPECT_THAT(board.TakeIfBehind(1), IsEmpty());

  EXPECT_EQ(board.Take(0).size(), 2U);
  const std::vector<Fact> state = board.TakeIfBehind(1);
  ASSERT_EQ(state.size(), 1U);
  EXPECT_EQ(std::get<SpareMemory>(state[0]).bytes, 7);
  const std::vector<Fact> rest = board.Take(1);
  ASSERT_EQ(rest.size(), 1U);
  EXPECT_EQ(std::get<WriteFinished>(rest[0]).id, 2U);
}

TEST(FactBoardTest, WakesEachLoopOnceAndThoseWithOutcomesFirst) {
  FactBoard board(3);
  board.AddOutcome(1, WriteFinished());
  EXPECT_THAT(WokenBy(board), ElementsAre(1));
  board.AddState(SpareMemory());
  board.AddOutcome(2, WriteFinished());
  EXPECT_THAT(WokenBy(board), ElementsAre(2, 0));
  board.Take(0);
  board.AddState(SpareMemory());
  EXPECT_THAT(WokenBy(board), ElementsAre(0));
}

// Only its address matters.
class IdleLoop final : public Host {
 public:
  Now ReadClock() override { return {}; }
  void Post(std::function<void()> /*task*/) override {}
  void RunAfter(Duration /*delay*/, std::function<void()> /*task*/) override {}
  void RunInBackground(std::function<bool()> /*work*/,
                       std::function<void(bool)> /*done*/) override {}
};

class ScanPlacesTest : public ::testing::Test {
 protected:
  ScanPlacesTest() {
    for (ScanPlaces::Claim& claim : running_) {
      EXPECT_TRUE(Takes(tenant_, claim));
    }
  }

  bool Takes(TenantId tenant, ScanPlaces::Claim& claim) {
    places_.TryTake(tenant, claim);
    return claim.has_place;
  }

  const TenantId tenant_{1};
  ScanPlaces places_;
  std::array<ScanPlaces::Claim, ScanPlaces::kPlacesOfTenant> running_;
  std::array<IdleLoop, 2> loops_;
};

TEST_F(ScanPlacesTest, AFreedPlaceGoesToTheLoopThatHasWaitedLongest) {
  ScanPlaces::Claim first;
  ScanPlaces::Claim second;
  ScanPlaces::Claim of_neighbour;
  EXPECT_FALSE(Takes(tenant_, first));
  EXPECT_TRUE(Takes(TenantId(2), of_neighbour));
  places_.Enqueue(tenant_, first, {&loops_.back()});
  places_.Enqueue(tenant_, second, {&loops_.front()});

  EXPECT_EQ(places_.Leave(tenant_, running_[0]).loop, &loops_.back());
  EXPECT_FALSE(Takes(tenant_, second));
  EXPECT_EQ(places_.TryTake(tenant_, first).loop, &loops_.front());
  EXPECT_TRUE(first.has_place);
  EXPECT_FALSE(Takes(tenant_, second));
}

TEST_F(ScanPlacesTest, APlaceThatIsFreedBeforeACallQueuesWakesThatCall) {
  ScanPlaces::Claim late;
  EXPECT_FALSE(Takes(tenant_, late));
  EXPECT_EQ(places_.Leave(tenant_, running_[0]).loop, nullptr);
  EXPECT_EQ(places_.Enqueue(tenant_, late, {&loops_.front()}).loop, &loops_.front());
  EXPECT_TRUE(Takes(tenant_, late));
}

TEST(DownloadsTest, TheOldestOneThatHoldsMemoryEndsFirst) {
  Downloads downloads;
  const uint64_t empty = downloads.Begin();
  const uint64_t older = downloads.Begin();
  const uint64_t newer = downloads.Begin();
  EXPECT_TRUE(downloads.MayHold(older, 60, /*spare_memory=*/100));
  EXPECT_TRUE(downloads.MayHold(newer, 60, /*spare_memory=*/100));
  EXPECT_TRUE(downloads.MayHold(empty, 0, /*spare_memory=*/100));
  EXPECT_FALSE(downloads.MayHold(older, 60, /*spare_memory=*/100));
  downloads.End(newer);
  EXPECT_TRUE(downloads.MayHold(older, 60, /*spare_memory=*/100));
}

TEST(MergedReportsTest, AUserCanBeTheCostliestWithoutLeadingOnAnyLoop) {
  std::vector<v1::DescribeTrafficResponse> fronts(2);
  for (size_t loop = 0; loop < fronts.size(); ++loop) {
    v1::TenantTraffic& traffic = *fronts[loop].add_tenants();
    traffic.set_tenant("shop");
    traffic.set_connections(2);
    traffic.mutable_total()->set_work(10);
    traffic.add_users()->set_name("User:" + std::to_string(loop));
    traffic.mutable_users(0)->set_work(6);
    traffic.add_users()->set_name("User:everywhere");
    traffic.mutable_users(1)->set_work(4);
  }
  const v1::DescribeTrafficResponse merged = MergeTraffic(fronts, /*max_details=*/1);
  ASSERT_EQ(merged.tenants_size(), 1);
  EXPECT_EQ(merged.tenants(0).connections(), 4);
  EXPECT_EQ(merged.tenants(0).total().work(), 20);
  ASSERT_EQ(merged.tenants(0).users_size(), 1);
  EXPECT_EQ(merged.tenants(0).users(0).name(), "User:everywhere");
  EXPECT_EQ(merged.tenants(0).users(0).work(), 8);
}

}  // namespace
}  // namespace kvorum::etcd
