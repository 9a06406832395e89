// Revisions that take several records.

#include <gtest/gtest.h>

#include <string>

#include "server/metadata/restored_image.h"
#include "tests/unit/commands/tenant_world.h"

namespace kvorum::tenants {
namespace {

class LargeRevisionTest : public TenantWorld {
 protected:
  LargeRevisionTest() {
    EXPECT_EQ(GrantLease(7), v1::TENANT_ERROR_NONE);
    Fill(100, 7);
    slice_ = 10;
  }

  void OpenDeletion() {
    v1::TenantWrite write;
    AddDeletion(write, "k000010", "k000060");
    AddDeletion(write, "k000040", "l");
    AddPut(write, "k000050", "new");
    ASSERT_EQ(BeginWrite(write), v1::TENANT_ERROR_NONE);
    ASSERT_TRUE(tenant().open.has_value());
  }
};

TEST_F(LargeRevisionTest, NothingShowsUntilTheLastSliceAlsoAcrossSnapshots) {
  const uint64_t before = keyspace().Hash();
  OpenDeletion();
  int slices = 1;
  for (; tenant().open.has_value(); ++slices) {
    ASSERT_EQ(keyspace().Hash(), before);
    const auto loaded = Reload(world_.shared_image());
    ASSERT_EQ(loaded->StateHash(), world_.image().StateHash());
    world_.GoOnFrom(loaded);
    ApplySlice();
  }
  EXPECT_EQ(slices, 10);
  EXPECT_EQ(keyspace().revision(), Revision(3));
  EXPECT_EQ(keyspace().keys().size(), 11U);
  EXPECT_EQ(keyspace().keys().Find(std::string_view("k000050"))->value(), "new");
}

TEST_F(LargeRevisionTest, ABackupAndADeletedTenantLackIt) {
  OpenDeletion();
  const auto backup = Reload(ImageForBackup(world_.shared_image()));
  EXPECT_FALSE(backup->tenants().FindByName("app")->open.has_value());
  EXPECT_EQ(backup->tenants().FindByName("app")->keyspace.keys().size(), 100U);
  Limit(1'000'000, 0);
  EXPECT_TRUE(tenant().open.has_value());
  v1::DeleteTenantRequest deletion;
  deletion.set_name("app");
  const TenantId id = tenant().id();
  ASSERT_TRUE(world_.Run(deletion).ok());
  EXPECT_FALSE(world_.image().tenants().Find(id)->open.has_value());
}

TEST_F(LargeRevisionTest, ALeaseIsUnknownFromTheOpeningOfItsEnd) {
  v1::TenantWrite revoke;
  revoke.set_revoke_lease(7);
  ASSERT_EQ(BeginWrite(revoke), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(tenant().FindLiveLease(LeaseId(7)), nullptr);
  EXPECT_EQ(keyspace().keys().size(), 100U);
}

TEST_F(LargeRevisionTest, LongKeysMakeSmallerSlices) {
  for (const char* last : {"a", "b", "c"}) {
    ASSERT_EQ(Put(std::string(10'000, 'x') + last, ""), v1::TENANT_ERROR_NONE);
  }
  v1::TenantWrite write;
  AddDeletion(write, "x", "y");
  ASSERT_EQ(BeginWrite(write), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(tenant().open->progress.changes, 1);
}

TEST_F(LargeRevisionTest, ALeaseAndADeletionHaveNoLimit) {
  slice_ = 2'000;
  Fill(50'001, 7);
  EXPECT_EQ(Delete("k", "l"), v1::TENANT_ERROR_NONE);
  EXPECT_TRUE(keyspace().keys().empty());
}

}  // namespace
}  // namespace kvorum::tenants
