// A tenant that has lost leases serves only after their holders can have noticed that.

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "tests/unit/controller/tenant_duty_fixture.h"

namespace kvorum::controller {
namespace {

class TenantLockWaitTest : public TenantDutyFixture {
 protected:
  void HoldLock(int64_t lease, int64_t ttl_seconds) {
    ASSERT_EQ(Write(GrantOf(lease, ttl_seconds)), v1::TENANT_ERROR_NONE);
    ASSERT_EQ(Write(PutOf(std::to_string(lease), 1, lease)), v1::TENANT_ERROR_NONE);
  }

  static v1::ImportTenantRequest ImportBegin() {
    v1::ImportTenantRequest request;
    request.set_name("app");
    request.set_import_id(1);
    request.mutable_begin()->set_revision(5);
    request.mutable_begin()->set_replace(true);
    return request;
  }

  void RunSeconds(int count) { RunFor(std::chrono::seconds(count)); }
  bool is_cleared() { return tenant().settings->state() == v1::TENANT_STATE_IMPORTING; }

  // Returns the remaining wait that the status reports, or 0.
  int64_t ReportedSeconds() {
    v1::DataPlaneStatus status;
    controller().tenants().Describe(now, *controller().latest(), status);
    for (const v1::DataPlaneStatus::TenantProblem& problem : status.tenant_problems()) {
      if (problem.cause() == v1::DataPlaneStatus::TenantProblem::CAUSE_LOCK_WAIT) {
        return problem.seconds();
      }
    }
    return 0;
  }
};

TEST_F(TenantLockWaitTest, ARecoveryWaitsForTheLongestLeaseThatWasEverGranted) {
  HoldLock(1, 30);
  HoldLock(2, 3'600);
  RunSeconds(40);
  ASSERT_EQ(tenant().keyspace.leases().size(), 1U);
  Recover();
  RunSeconds(29);
  EXPECT_FALSE(tenant().Serves(kGeneration + 1));
  EXPECT_TRUE(tenant("other").Serves(kGeneration + 1)) << "it has never granted a lease";
  EXPECT_EQ(ReportedSeconds(), 1);
  RunSeconds(2);
  EXPECT_TRUE(tenant().Serves(kGeneration + 1));
  EXPECT_EQ(ReportedSeconds(), 0);
}

TEST_F(TenantLockWaitTest, TheOperatorEndsTheWaitOfARecovery) {
  HoldLock(1, 30);
  Recover();
  RunSeconds(1);
  v1::CloseSessionRequest request;
  request.set_lost_sessions(true);
  ASSERT_EQ(Run(request), absl::OkStatus());
  RunSeconds(1);
  EXPECT_TRUE(tenant().Serves(kGeneration + 1));
}

TEST_F(TenantLockWaitTest, ARepeatedImportNeitherEndsNorRestartsTheWait) {
  HoldLock(1, 30);
  ASSERT_EQ(Write(GrantOf(2, 200)), v1::TENANT_ERROR_NONE);  // without a key, it holds no lock
  ASSERT_EQ(Run(ImportBegin()), absl::OkStatus());
  RunSeconds(20);
  ASSERT_EQ(Run(ImportBegin()), absl::OkStatus());
  RunSeconds(9);
  EXPECT_FALSE(is_cleared());
  RunSeconds(2);
  EXPECT_TRUE(is_cleared());
}

TEST_F(TenantLockWaitTest, ANewLeaderWaitsAgain) {
  HoldLock(1, 30);
  ASSERT_EQ(Run(ImportBegin()), absl::OkStatus());
  RunSeconds(20);
  controller().Deactivate();
  Activate();
  RunSeconds(29);
  EXPECT_FALSE(is_cleared());
  v1::ImportTenantRequest request = ImportBegin();
  request.mutable_begin()->set_lock_holders_stopped(true);
  ASSERT_EQ(Run(request), absl::OkStatus());
  RunFor(std::chrono::milliseconds(100));
  EXPECT_TRUE(is_cleared());
}

TEST_F(TenantLockWaitTest, ADeletedTenantReturnsAfterTheLeasesOfItsBackup) {
  HoldLock(1, 30);
  v1::ImportTenantRequest request = ImportBegin();
  *request.mutable_saved_settings() = tenant().ToRecord();
  request.mutable_begin()->add_lease_seconds(3'600);
  request.mutable_begin()->add_lease_seconds(40);
  v1::DeleteTenantRequest deletion;
  deletion.set_name("app");
  ASSERT_EQ(Run(deletion), absl::OkStatus());
  ASSERT_EQ(Run(request), absl::OkStatus());
  RunSeconds(39);
  EXPECT_FALSE(is_cleared());
  RunSeconds(2);
  EXPECT_TRUE(is_cleared());
}

TEST_F(TenantLockWaitTest, ANewTenantWaitsOnlyForItsOwnBackup) {
  v1::ImportTenantRequest request = ImportBegin();
  request.set_name("other");
  ASSERT_EQ(Run(request), absl::OkStatus());
  EXPECT_EQ(tenant("other").settings->state(), v1::TENANT_STATE_IMPORTING);
  request.set_name("app");
  request.mutable_begin()->add_lease_seconds(40);
  ASSERT_EQ(Run(request), absl::OkStatus());
  controller().Deactivate();
  Activate();
  RunSeconds(39);
  EXPECT_FALSE(is_cleared());
  RunSeconds(2);
  EXPECT_TRUE(is_cleared());
}

TEST_F(TenantLockWaitTest, AtLevelTwelveANewLeaderAssumesTheLongestLeases) {
  v1::UpdateFeaturesRequest downgrade;
  v1::UpdateFeaturesRequest::Item& item = *downgrade.add_updates();
  item.set_name(std::string(kMetadataVersionFeature));
  item.set_level(kMinMetadataLevel);
  item.set_upgrade_type(v1::FEATURE_UPGRADE_TYPE_SAFE_DOWNGRADE);
  ASSERT_EQ(Run(downgrade), absl::OkStatus());
  v1::ImportTenantRequest request = ImportBegin();
  request.mutable_begin()->add_lease_seconds(40);
  ASSERT_EQ(Run(request), absl::OkStatus());
  EXPECT_EQ(ReportedSeconds(), 40);
  controller().Deactivate();
  Activate();
  EXPECT_EQ(ReportedSeconds(), 300);
}

}  // namespace
}  // namespace kvorum::controller
