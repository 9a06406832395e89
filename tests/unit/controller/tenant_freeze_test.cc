// A frozen tenant holds still until it is thawed, except for an import.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "server/metadata/metadata_level.h"
#include "tests/unit/controller/tenant_duty_fixture.h"

namespace kvorum::controller {
namespace {

class TenantFreezeTest : public TenantDutyFixture {
 protected:
  static v1::AlterTenantRequest Alteration() {
    v1::AlterTenantRequest request;
    request.set_name("app");
    return request;
  }

  absl::Status SetFrozen(bool frozen, int64_t expected_revision = 0) {
    v1::AlterTenantRequest request = Alteration();
    request.set_frozen(frozen);
    request.set_expected_revision(expected_revision);
    return Run(request);
  }

  void HoldLock(int64_t ttl_seconds) {
    ASSERT_EQ(Write(GrantOf(1, ttl_seconds)), v1::TENANT_ERROR_NONE);
    ASSERT_EQ(Write(PutOf("lock", 1, 1)), v1::TENANT_ERROR_NONE);
  }

  static v1::ImportTenantRequest Step() {
    v1::ImportTenantRequest request;
    request.set_name("app");
    request.set_import_id(1);
    return request;
  }

  absl::Status BeginMove(bool replaces = false) {
    v1::ImportTenantRequest request = Step();
    request.mutable_begin()->set_revision(5);
    request.mutable_begin()->set_requires_frozen(true);
    request.mutable_begin()->set_replace(replaces);
    return Run(request);
  }

  // Imports one lock of 30 s.
  void FinishMove() {
    v1::ImportTenantRequest request = Step();
    v1::TenantLeaseRecord& lease = *request.mutable_content()->add_leases();
    lease.set_lease_id(1);
    lease.set_ttl_seconds(30);
    v1::TenantKey& key = *request.mutable_content()->add_keys();
    key.set_key("lock");
    key.set_create_revision(5);
    key.set_mod_revision(5);
    key.set_version(1);
    key.set_lease(1);
    ASSERT_EQ(Run(request), absl::OkStatus());
    request.mutable_finish()->set_key_count(1);
    request.mutable_finish()->set_lease_count(1);
    ASSERT_EQ(Run(request), absl::OkStatus());
  }

  absl::Status LowerLevel() {
    v1::UpdateFeaturesRequest downgrade;
    v1::UpdateFeaturesRequest::Item& item = *downgrade.add_updates();
    item.set_name(std::string(kMetadataVersionFeature));
    item.set_level(kMinMetadataLevel);
    item.set_upgrade_type(v1::FEATURE_UPGRADE_TYPE_SAFE_DOWNGRADE);
    return Run(downgrade);
  }

  std::string Problems() {
    v1::DataPlaneStatus status;
    controller().tenants().Describe(now, *controller().latest(), status);
    std::string text;
    for (const v1::DataPlaneStatus::TenantProblem& problem : status.tenant_problems()) {
      text += v1::DataPlaneStatus::TenantProblem::Cause_Name(problem.cause());
    }
    return text;
  }

  void RunSeconds(int count) { RunFor(std::chrono::seconds(count)); }
  size_t key_count() { return tenant().keyspace.keys().size(); }
  int64_t revision() { return tenant().keyspace.revision().value(); }
  int32_t level() { return controller().latest()->features().metadata_level(); }
};

TEST_F(TenantFreezeTest, RefusesWritesAndUndo) {
  ASSERT_EQ(Write(PutOf("a", 1)), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(SetFrozen(true), absl::OkStatus());
  EXPECT_EQ(Write(PutOf("b", 1)), v1::TENANT_ERROR_NOT_SERVING);
  EXPECT_EQ(Write(GrantOf(1)), v1::TENANT_ERROR_NOT_SERVING);
  EXPECT_EQ(Write(PutOf("b", 1), "other"), v1::TENANT_ERROR_NONE);
  v1::UndoTenantRequest undo;
  undo.set_name("app");
  EXPECT_THAT(Run(undo).ToString(), ::testing::HasSubstr("frozen"));
  EXPECT_EQ(revision(), 2);
  ASSERT_EQ(SetFrozen(false), absl::OkStatus());
  EXPECT_EQ(Write(PutOf("b", 1)), v1::TENANT_ERROR_NONE);
}

TEST_F(TenantFreezeTest, LeasesOutlastALeaderAndGetTheirFullTime) {
  HoldLock(30);
  RunSeconds(29);
  ASSERT_EQ(SetFrozen(true), absl::OkStatus());
  RunSeconds(60);
  controller().Deactivate();
  Activate();
  EXPECT_EQ(Problems(), "CAUSE_FROZEN");
  RunSeconds(59);
  ASSERT_EQ(SetFrozen(false), absl::OkStatus());
  RunSeconds(29);
  EXPECT_EQ(key_count(), 1U);
  RunSeconds(2);
  EXPECT_EQ(key_count(), 0U);
}

TEST_F(TenantFreezeTest, WaitsForALargeWrite) {
  for (int i = 0; i < 3 * config.tenant_slice; ++i) {
    ASSERT_EQ(Write(PutOf("k" + std::to_string(i), 0)), v1::TENANT_ERROR_NONE);
  }
  ASSERT_EQ(Write(DeletionOf("k", "l")), v1::TENANT_ERROR_NONE);
  ASSERT_TRUE(tenant().open.has_value());
  EXPECT_THAT(SetFrozen(true).ToString(), ::testing::HasSubstr("try again"));
  RunSeconds(1);
  EXPECT_EQ(SetFrozen(true), absl::OkStatus());
  EXPECT_EQ(key_count(), 0U);
}

TEST_F(TenantFreezeTest, KeepsItsRevisionAboveTheLimitOfItsHistory) {
  v1::AlterTenantRequest limit = Alteration();
  limit.mutable_limits()->set_max_history_bytes(1'000);
  ASSERT_EQ(Write(PutOf("a", 10'000)), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(Write(DeletionOf("a")), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(Run(limit), absl::OkStatus());
  ASSERT_EQ(SetFrozen(true), absl::OkStatus());
  RunSeconds(30);
  EXPECT_EQ(revision(), 3);
  ASSERT_EQ(SetFrozen(false), absl::OkStatus());
  RunSeconds(30);
  EXPECT_EQ(revision(), 4);
}

TEST_F(TenantFreezeTest, AMoveReplacesOnlyAnUnusedImportAndDoesNotWaitForIt) {
  EXPECT_THAT(BeginMove().ToString(), ::testing::HasSubstr("is not frozen"));
  ASSERT_EQ(SetFrozen(true), absl::OkStatus());
  ASSERT_EQ(BeginMove(), absl::OkStatus());
  EXPECT_THAT(SetFrozen(false).ToString(), ::testing::HasSubstr("has not finished"));
  FinishMove();
  const int64_t first = revision();
  EXPECT_FALSE(tenant().Serves(kGeneration));

  ASSERT_EQ(BeginMove(), absl::OkStatus());
  RunSeconds(1);
  FinishMove();
  EXPECT_THAT(SetFrozen(false, first).ToString(), ::testing::HasSubstr("no longer at revision"));
  ASSERT_EQ(SetFrozen(false, revision()), absl::OkStatus());

  ASSERT_EQ(SetFrozen(true), absl::OkStatus());
  EXPECT_THAT(BeginMove().ToString(), ::testing::HasSubstr("use --replace"));
}

TEST_F(TenantFreezeTest, AnImportWaitsForLocksFromBeforeTheFreeze) {
  HoldLock(30);
  ASSERT_EQ(SetFrozen(true), absl::OkStatus());
  ASSERT_EQ(BeginMove(/*replaces=*/true), absl::OkStatus());
  RunSeconds(29);
  EXPECT_EQ(key_count(), 1U);
  RunSeconds(2);
  EXPECT_EQ(tenant().settings->state(), v1::TENANT_STATE_IMPORTING);
}

TEST_F(TenantFreezeTest, AThawDoesNotEndTheWaitOfARecovery) {
  HoldLock(30);
  ASSERT_EQ(SetFrozen(true), absl::OkStatus());
  Recover();
  RunSeconds(10);
  ASSERT_EQ(SetFrozen(false), absl::OkStatus());
  RunSeconds(19);
  EXPECT_FALSE(tenant().Serves(kGeneration + 1));
  RunSeconds(2);
  EXPECT_TRUE(tenant().Serves(kGeneration + 1));
}

TEST_F(TenantFreezeTest, NeedsLevelThirteen) {
  ASSERT_EQ(SetFrozen(true), absl::OkStatus());
  LowerLevel().IgnoreError();
  EXPECT_EQ(level(), kMaxMetadataLevel);
  ASSERT_EQ(SetFrozen(false), absl::OkStatus());
  ASSERT_EQ(LowerLevel(), absl::OkStatus());
  ASSERT_EQ(level(), kMinMetadataLevel);
  EXPECT_THAT(SetFrozen(true).ToString(), ::testing::HasSubstr("metadata.version"));
  v1::AlterTenantRequest urls = Alteration();
  urls.mutable_port()->set_advertised_urls("https://etcd:2379");
  EXPECT_THAT(Run(urls).ToString(), ::testing::HasSubstr("metadata.version"));
}

}  // namespace
}  // namespace kvorum::controller
