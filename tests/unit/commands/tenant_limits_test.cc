// The limits of a tenant's writes. A refused write changes nothing.

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/metadata/hide_secrets.h"
#include "tests/unit/commands/tenant_world.h"

namespace kvorum::tenants {
namespace {

using TenantLimitsTest = TenantWorld;

TEST_F(TenantLimitsTest, AFullTenantRefusesOnlyWritesThatGrowIt) {
  ASSERT_EQ(Put("a", std::string(500, 'v')), v1::TENANT_ERROR_NONE);
  Limit(100, 0);
  EXPECT_EQ(Put("b", ""), v1::TENANT_ERROR_NO_SPACE);
  EXPECT_EQ(Put("a", std::string(501, 'v')), v1::TENANT_ERROR_NO_SPACE);
  EXPECT_EQ(Put("a", std::string(500, 'w')), v1::TENANT_ERROR_NONE);
  v1::TenantWrite swap;
  AddPut(swap, "b", "small");
  AddDeletion(swap, "a", "");
  EXPECT_EQ(Write(swap), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(keyspace().bytes(), 6 + KeyVersion::kOverheadBytes);
  EXPECT_EQ(keyspace().revision(), Revision(4));
}

TEST_F(TenantLimitsTest, ComparisonsAreLimitedButTheEndOfALeaseIsNot) {
  ASSERT_EQ(GrantLease(7), v1::TENANT_ERROR_NONE);
  Fill(50'000, 7);
  ASSERT_EQ(Put("k", ""), v1::TENANT_ERROR_NONE);
  v1::TenantWrite compare;
  for (int i = 0; i < 2; ++i) {
    auto& comparison = *compare.mutable_transaction()->add_comparisons();
    comparison.set_key("k");
    comparison.set_range_end("l");
    comparison.set_if_equal(true);
  }
  EXPECT_EQ(Write(compare), v1::TENANT_ERROR_TOO_MANY_COMPARED_KEYS);

  const Revision before = keyspace().revision();
  v1::TenantWrite revoke;
  revoke.set_revoke_lease(7);
  EXPECT_EQ(Write(revoke), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(keyspace().keys().size(), 1U);
  EXPECT_EQ(keyspace().revision(), before + 1);
}

TEST_F(TenantLimitsTest, KeptValuesCountTowardsTheSizeOfTheRecord) {
  v1::TenantWrite both;
  for (const char* key : {"a", "b"}) {
    ASSERT_EQ(Put(key, std::string(size_t{3} << 20, 'v')), v1::TENANT_ERROR_NONE);
    AddPut(both, key, "");
    both.mutable_transaction()->mutable_success()->rbegin()->mutable_put()->set_keeps_value(true);
  }
  EXPECT_EQ(Write(both), v1::TENANT_ERROR_TOO_LARGE);
  both.mutable_transaction()->mutable_success()->RemoveLast();
  EXPECT_EQ(Write(both), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(Reload(world_.shared_image())->StateHash(), world_.image().StateHash());
}

TEST_F(TenantLimitsTest, ADeletionMustNotCoverAnEarlierPut) {
  v1::TenantWrite write;
  AddPut(write, "b", "v");
  AddDeletion(write, "a", std::string(1, '\0'));
  EXPECT_EQ(Write(write), v1::TENANT_ERROR_DUPLICATE_KEY);
  EXPECT_EQ(keyspace().revision(), Revision(1));
}

TEST_F(TenantLimitsTest, OverlappingDeletionsCountEachKeyOnce) {
  Fill(10);
  v1::TenantWrite write;
  AddDeletion(write, "k000002", "k000005");
  AddDeletion(write, "k000007", "");
  AddDeletion(write, "k000003", "k000004");
  AddDeletion(write, "k000001", "k000009");
  AddPut(write, "k000004", "again");
  const WriteDecision decision = DecideTransaction(tenant(), write.transaction(), {});
  const auto& steps = decision.outcome.steps();
  EXPECT_EQ(std::vector(steps.begin(), steps.end()), (std::vector{1, 3, 1, 0, 4}));
  ASSERT_EQ(Write(write), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(keyspace().keys().size(), 3U);
  EXPECT_EQ(keyspace().keys().Find(std::string_view("k000004"))->fields().version, 1);
}

TEST_F(TenantLimitsTest, LeasesAreLimited) {
  Limit(0, 0, 1);
  EXPECT_EQ(GrantLease(1), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(GrantLease(1), v1::TENANT_ERROR_LEASE_EXISTS);
  EXPECT_EQ(GrantLease(2), v1::TENANT_ERROR_TOO_MANY_LEASES);
}

TEST_F(TenantLimitsTest, NoShownRecordHasAValueOrASecret) {
  ASSERT_EQ(Put("a", "first-private-value"), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(Put("a", "second-private-value"), v1::TENANT_ERROR_NONE);
  std::vector<v1::MetadataRecord> records;
  for (const auto& [offset, record] : world_.log()) {
    records.push_back(record);
  }
  ImageCursor cursor(world_.shared_image(), Audience::kControllers);
  while (cursor.Next(records.emplace_back())) {
  }
  for (v1::MetadataRecord& record : records) {
    HideSecrets(record);
    EXPECT_EQ(record.SerializeAsString().find("private"), std::string::npos);
    EXPECT_EQ(record.SerializeAsString().find(tenant().settings->secret()), std::string::npos);
  }
  ImageCursor streamed(world_.shared_image(), Audience::kSubscribers);
  for (v1::MetadataRecord record; streamed.Next(record);) {
    EXPECT_TRUE(record.has_feature_level());
  }
}

}  // namespace
}  // namespace kvorum::tenants
