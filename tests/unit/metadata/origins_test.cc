// The time and the caller of each revision.

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "server/metadata/metadata_level.h"
#include "tests/unit/commands/tenant_world.h"

namespace kvorum::tenants {
namespace {

class TenantOriginsTest : public TenantWorld {
 protected:
  // Writes the revisions 2 to 6, at the times 2000 to 6000.
  TenantOriginsTest() {
    for (wall_ms_ = 2'000; wall_ms_ <= 6'000; wall_ms_ += 1'000) {
      EXPECT_EQ(Put("a", std::to_string(wall_ms_)), v1::TENANT_ERROR_NONE);
    }
  }

  std::optional<Revision> At(int64_t time_ms) const {
    return keyspace().origins().RevisionAt(time_ms, keyspace().revision());
  }
};

TEST_F(TenantOriginsTest, ATimeFindsItsRevisionBackToTheLastTrimmedOne) {
  EXPECT_EQ(At(1'999), std::nullopt);
  for (int64_t revision = 2; revision <= 6; ++revision) {
    EXPECT_EQ(At(revision * 1'000), Revision(revision));
    EXPECT_EQ(At(revision * 1'000 + 999), Revision(revision));
  }
  TrimTo(6);
  EXPECT_EQ(At(4'999), std::nullopt);
  EXPECT_EQ(At(5'000), Revision(5));
  EXPECT_EQ(keyspace().oldest_retained(), Revision(5));
  EXPECT_EQ(keyspace().origins().bytes(), Origin::kOverheadBytes + 16);
}

TEST_F(TenantOriginsTest, SnapshotsKeepThemAndBackupsDoNot) {
  TrimTo(4);
  for (int i = 0; i < 2'000; ++i) {  // more than one record holds
    ASSERT_EQ(Put("b", ""), v1::TENANT_ERROR_NONE);
  }
  const auto copy = Reload(world_.shared_image());
  EXPECT_EQ(copy->StateHash(), world_.image().StateHash());
  const Keyspace& loaded = copy->tenants().FindByName("app")->keyspace;
  EXPECT_EQ(loaded.history_bytes(), keyspace().history_bytes());
  EXPECT_EQ(loaded.origins().oldest_time_ms(), 3'000);
  v1::TenantOrigin origin;
  loaded.origins().by_revision().front().value.ToRecord(origin);
  EXPECT_EQ(origin.user() + " " + origin.address(), "User:app 10.0.0.1");
  const TenantsImage backup = world_.image().tenants().ForBackup(/*keeps_secrets=*/true);
  EXPECT_TRUE(backup.FindByName("app")->keyspace.origins().empty());
  EXPECT_EQ(backup.FindByName("app")->keyspace.oldest_retained(), keyspace().revision());
}

TEST_F(TenantOriginsTest, AReplayedDowngradeDropsThem) {
  TrimTo(4);
  world_.Apply(BootstrapRecords(11));  // as in the log of an earlier release
  EXPECT_TRUE(keyspace().origins().empty());
  EXPECT_EQ(keyspace().changes().size(), 3U);
  EXPECT_EQ(Reload(world_.shared_image())->StateHash(), world_.image().StateHash());
}

TEST_F(TenantOriginsTest, AnImportForgetsTheEarlierTimes) {
  v1::ImportTenantRequest step;
  step.set_name("app");
  step.set_import_id(1);
  step.mutable_begin()->set_revision(9);
  step.mutable_begin()->set_replace(true);
  ASSERT_TRUE(world_.Run(step).ok());
  EXPECT_EQ(At(6'000), std::nullopt);
}

}  // namespace
}  // namespace kvorum::tenants
