#include "client/cpp/src/partition_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>

namespace kvorum::client {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class PartitionTableTest : public ::testing::Test {
 protected:
  v1::NodeProgress Progress() {
    v1::ClaimPartitionsRequest request;
    table_.Report(seconds(9), now_, request);
    return request.progress();
  }

  // Runs the group's next task, and returns it.
  PartitionTable::Task Run(const PartitionTable::Group& group, bool succeeds = true) {
    const PartitionTable::Task task = table_.Start(group, now_).value();
    table_.Finish(task, succeeds, now_);
    return task;
  }

  void PrepareStandby(const Shard& shard) {
    table_.SetIncoming({}, {shard});
    Run(PartitionTable::kPreparing);
  }

  const Shard first_{"carts", 0, 4};
  const Shard second_{"carts", 1, 4};
  const seconds now_{100};
  PartitionTable table_{/*concurrency=*/1, /*has_on_prepare=*/true};
};

TEST_F(PartitionTableTest, PreparesStandbysLastAndNeverReportsThemAsReady) {
  table_.SetIncoming({}, {first_});
  table_.SetIncoming({second_}, {first_});
  EXPECT_EQ(Run(PartitionTable::kPreparing).shard, second_);
  EXPECT_THAT(Progress().prepared_standbys(), IsEmpty());
  EXPECT_EQ(Run(PartitionTable::kPreparing).step, PartitionTable::kPrepare);
  EXPECT_TRUE(Progress().accepts_standbys());
  EXPECT_THAT(ToShards(Progress().ready()), ElementsAre(second_));
  EXPECT_THAT(ToShards(Progress().prepared_standbys()), ElementsAre(first_));
}

TEST_F(PartitionTableTest, AStandbyStaysPreparedWhenItChangesLists) {
  PrepareStandby(first_);
  table_.SetIncoming({first_}, {});
  EXPECT_TRUE(table_.CanPromote(now_));
  EXPECT_THAT(ToShards(Progress().ready()), ElementsAre(first_));
  table_.SetIncoming({}, {first_});
  EXPECT_THAT(Progress().ready(), IsEmpty());
  EXPECT_TRUE(table_.IsPreparedStandby(first_));
  EXPECT_FALSE(table_.HasWork(PartitionTable::kPreparing));
}

TEST_F(PartitionTableTest, AGrantedStandbyOpensWithoutAnotherPreparation) {
  PrepareStandby(first_);
  table_.Add(first_, 7);
  table_.SetIncoming({}, {});
  EXPECT_FALSE(table_.HasWork(PartitionTable::kPreparing));
  EXPECT_FALSE(Run(PartitionTable::kServing).needs_preparing);
}

TEST_F(PartitionTableTest, AGrantDoesNotWaitForOtherStandbys) {
  table_.SetIncoming({}, {first_, second_});
  ASSERT_EQ(table_.Start(PartitionTable::kPreparing, now_).value().shard, first_);
  table_.Add(second_, 7);
  EXPECT_TRUE(Run(PartitionTable::kServing).needs_preparing);
}

TEST_F(PartitionTableTest, CancelsAStandbyThatLeavesBothLists) {
  PrepareStandby(first_);
  table_.SetIncoming({}, {});
  EXPECT_EQ(Run(PartitionTable::kPreparing).step, PartitionTable::kCancel);
  EXPECT_TRUE(table_.empty());
}

TEST_F(PartitionTableTest, DeclinesAFailedStandbyAndDoesNotRepeatIt) {
  table_.SetIncoming({}, {first_});
  Run(PartitionTable::kPreparing, /*succeeds=*/false);
  table_.SetIncoming({}, {first_});
  EXPECT_THAT(ToShards(Progress().declined()), ElementsAre(first_));
  EXPECT_FALSE(table_.HasWork(PartitionTable::kPreparing));
}

TEST_F(PartitionTableTest, OnlyARunningStandbyTimesOut) {
  table_.SetIncoming({}, {first_, second_});
  table_.Start(PartitionTable::kPreparing, now_);
  table_.DeclinePreparationsBefore(now_ + seconds(1));
  EXPECT_THAT(ToShards(Progress().declined()), ElementsAre(first_));
}

TEST_F(PartitionTableTest, CountsOnlyValidLoadsOfCurrentGrants) {
  using Limits = std::numeric_limits<double>;
  table_.Add(first_, 7);
  table_.Add(second_, 8);
  Run(PartitionTable::kServing);
  Run(PartitionTable::kServing);
  for (const double amount : {2.0, -1.0, Limits::infinity(), Limits::quiet_NaN(), 0.5}) {
    table_.AddLoad({"carts", 0, 7}, amount);
  }
  table_.AddLoad({"carts", 1, 6}, 1);
  table_.LoseAll();
  table_.AddLoad({"carts", 0, 7}, 1);
  v1::LoadReport report;
  table_.ReportLoad(now_, report);
  EXPECT_EQ(report.clock_ms(), 100'000);
  EXPECT_THAT(report.tokens(), ElementsAre(7));
  EXPECT_THAT(report.totals(), ElementsAre(2.5));
}

}  // namespace
}  // namespace kvorum::client
