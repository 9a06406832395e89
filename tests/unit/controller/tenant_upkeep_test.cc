// The leader's upkeep of histories and deleted tenants, on a virtual clock.

#include "server/controller/tenants/tenant_upkeep.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>

#include "tests/unit/commands/tenant_world.h"

namespace kvorum::tenants {
namespace {

using std::chrono::seconds;

class TenantUpkeepTest : public TenantWorld, private controller::LogAppender {
 protected:
  static constexpr int32_t kSlice = 10;
  static constexpr int64_t kStartMs = 1'735'689'601'000;

  // Leads the world's image for `span`, from a fresh start.
  void Lead(Duration span, uint64_t generation = 0) {
    controller::Plan plan(*this, 0, Duration::zero());
    Random random(1);
    Accounts accounts;
    controller::TenantUpkeep upkeep(plan, room_, accounts, random, generation, kSlice, nullptr);
    Now now{.wall_ms = kStartMs};
    plan.Start(now, Epoch(1), world_.shared_image());
    for (const auto& entry : world_.image().tenants().by_id) {
      upkeep.Note(now.now, entry.key);
    }
    for (; now.now <= TimePoint(span); now.now = upkeep.NextDeadline()) {
      if (wall_ms_ != 0) {
        now.wall_ms = kStartMs + now.now.time_since_epoch() / std::chrono::milliseconds(1);
      }
      upkeep.HandleTimer(now);
      if (plan.committed_end() < world_.next_offset()) {
        ASSERT_EQ(upkeep.NextDeadline(), kNever) << "the next slice must wait for the commit";
        plan.OnCommitted(plan.latest());
      }
    }
    is_idle_ = upkeep.NextDeadline() == kNever;
  }

  void Overwrite(int times) {
    for (int i = 0; i < times; ++i) {
      ASSERT_EQ(Put("a", std::string(1'000, 'v')), v1::TENANT_ERROR_NONE);
    }
  }

  controller::TenantRoom room_;
  bool is_idle_ = false;
  int64_t largest_step_ = 0;  // in changed keys

 private:
  Offset log_end_offset() const override { return world_.next_offset(); }
  void Append(Now /*now*/, Epoch /*epoch*/, int32_t /*record_count*/,
              std::shared_ptr<const std::string> payload) override {
    const int64_t before = world_.image().tenants().applied_changes;
    world_.Apply(DecodeRecords(*payload).value());
    largest_step_ = std::max(largest_step_, world_.image().tenants().applied_changes - before);
  }
};

TEST_F(TenantUpkeepTest, CompactedChangesStayForFiveSecondsAndGoInSlices) {
  Overwrite(100);
  v1::TenantWrite compaction;
  compaction.set_compact_revision(90);
  ASSERT_EQ(Write(compaction), v1::TENANT_ERROR_NONE);
  Lead(seconds(4));
  EXPECT_EQ(keyspace().changes().size(), 100U);
  Lead(seconds(6));
  EXPECT_EQ(keyspace().trimmed(), Revision(90));
  EXPECT_EQ(keyspace().changes().size(), 12U);
  EXPECT_EQ(largest_step_, kSlice);
  EXPECT_TRUE(is_idle_);
}

class KeptHistoryTest : public TenantUpkeepTest {
 protected:
  // Writes 50 revisions that are 50 minutes old and 50 new ones, and compacts them.
  KeptHistoryTest() {
    wall_ms_ = kStartMs - 50 * 60'000;
    Overwrite(50);
    wall_ms_ = kStartMs;
    Overwrite(50);
    v1::TenantWrite compaction;
    compaction.set_compact_revision(101);
    EXPECT_EQ(Write(compaction), v1::TENANT_ERROR_NONE);
  }

  void Keep(int64_t ms) {
    v1::AlterTenantRequest request;
    request.set_name("app");
    request.mutable_limits()->set_keep_history_ms(ms);
    ASSERT_TRUE(world_.Run(request).ok());
  }
};

TEST_F(KeptHistoryTest, CompactedRevisionsStayForAnHour) {
  Lead(std::chrono::minutes(9));
  EXPECT_EQ(keyspace().changes().size(), 100U);
  Lead(std::chrono::minutes(59));
  EXPECT_EQ(keyspace().changes().size(), 50U);
  Lead(std::chrono::minutes(63));
  EXPECT_EQ(keyspace().changes().size(), 1U);
  EXPECT_TRUE(is_idle_);
}

TEST_F(KeptHistoryTest, TheLimitComesFirst) {
  Limit(0, 20'000);
  Lead(seconds(10));
  EXPECT_LE(keyspace().history_bytes(), 18'000);
  EXPECT_GT(keyspace().history_bytes(), 16'500);
}

TEST_F(KeptHistoryTest, ZeroKeepsNone) {
  Keep(0);
  Lead(seconds(6));
  EXPECT_EQ(keyspace().changes().size(), 1U);
}

TEST_F(TenantUpkeepTest, AHistoryAboveItsLimitIsCutToNinetyPercent) {
  Limit(0, 100'000);
  Overwrite(80);
  Lead(seconds(10));
  EXPECT_EQ(keyspace().compacted(), Revision(-1));
  Overwrite(200);
  Lead(seconds(10));
  EXPECT_LE(keyspace().history_bytes(), 90'000);
  EXPECT_GT(keyspace().history_bytes(), 88'000);
  EXPECT_TRUE(is_idle_);
}

TEST_F(TenantUpkeepTest, AnEmptyRevisionReleasesALargeDeletionInSlices) {
  Limit(0, 1'000);
  Fill(100);
  ASSERT_EQ(Delete("k", "l"), v1::TENANT_ERROR_NONE);
  Lead(seconds(4));
  EXPECT_EQ(keyspace().changes().size(), 200U);
  Lead(seconds(12));
  EXPECT_EQ(keyspace().revision(), Revision(4));
  EXPECT_EQ(keyspace().history_bytes(), 0);
  EXPECT_EQ(largest_step_, 2 * kSlice);
  EXPECT_TRUE(is_idle_);
}

TEST_F(TenantUpkeepTest, AFullDiskReleasesDeletedValuesWhateverTheLimit) {
  ASSERT_EQ(Put("a", std::string(1 << 20, 'v')), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(Delete("a"), v1::TENANT_ERROR_NONE);
  room_.Update(world_.image(), {.spare_disk = 0});
  Lead(seconds(4));
  EXPECT_GT(keyspace().history_bytes(), 1 << 20);
  Lead(seconds(6));
  EXPECT_EQ(keyspace().history_bytes(), 0);
}

TEST_F(TenantUpkeepTest, ANewLeaderCompletesAnOpenRevision) {
  Fill(100);
  slice_ = kSlice;
  v1::TenantWrite deletion;
  AddDeletion(deletion, "k", "l");
  ASSERT_EQ(BeginWrite(deletion), v1::TENANT_ERROR_NONE);
  Lead(seconds(1));
  EXPECT_TRUE(keyspace().keys().empty());
  EXPECT_EQ(keyspace().revision(), Revision(3));
  EXPECT_EQ(largest_step_, kSlice);
}

TEST_F(TenantUpkeepTest, AJumpDropsAnOpenRevision) {
  Fill(100);
  slice_ = kSlice;
  v1::TenantWrite deletion;
  AddDeletion(deletion, "k", "l");
  ASSERT_EQ(BeginWrite(deletion), v1::TENANT_ERROR_NONE);
  Lead(seconds(1), /*generation=*/7);
  EXPECT_FALSE(tenant().open.has_value());
  EXPECT_EQ(keyspace().keys().size(), 100U);
}

TEST_F(TenantUpkeepTest, ANewGenerationJumpsOnceAndKeepsTheKeys) {
  Overwrite(3);
  EXPECT_FALSE(tenant().Serves(7));
  Lead(seconds(10), /*generation=*/7);
  EXPECT_TRUE(tenant().Serves(7));
  EXPECT_EQ(keyspace().revision(), Revision(100'000));
  EXPECT_EQ(keyspace().trimmed(), Revision(100'000));
  EXPECT_EQ(keyspace().keys().front().value.fields().mod_revision, Revision(4));
}

TEST_F(TenantUpkeepTest, ADeletedTenantGoesInSlices) {
  ASSERT_EQ(GrantLease(1), v1::TENANT_ERROR_NONE);
  for (int i = 0; i < 50; ++i) {
    ASSERT_EQ(Put(std::to_string(i), "v", 1), v1::TENANT_ERROR_NONE);
  }
  v1::TenantWrite member;
  member.mutable_member()->set_url("http://one:2379");
  ASSERT_EQ(Write(member), v1::TENANT_ERROR_NONE);
  v1::DeleteTenantRequest deletion;
  deletion.set_name("app");
  ASSERT_TRUE(world_.Run(deletion).ok());
  Lead(seconds(1));
  EXPECT_EQ(largest_step_, kSlice);
  TenantsImage remainder = world_.image().tenants();
  remainder.DropVacatedPorts();
  EXPECT_EQ(remainder.state_hash, 0U);
  EXPECT_EQ(world_.image().tenants().lease_count, 0U);
}

}  // namespace
}  // namespace kvorum::tenants
