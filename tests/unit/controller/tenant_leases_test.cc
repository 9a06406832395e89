// Tests how the leader renews and ends the leases of several tenants.

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "server/commands/tenants/tenant_writes.h"
#include "tests/unit/controller/tenant_duty_fixture.h"

namespace kvorum::controller {
namespace {

using std::chrono::seconds;

using TenantLeasesTest = TenantDutyFixture;

TEST_F(TenantLeasesTest, ALeaseDoesNotWaitForAllLeasesOfANeighbour) {
  for (int64_t lease = 1; lease <= 2'000; ++lease) {
    ASSERT_EQ(Write(GrantOf(lease, 10)), v1::TENANT_ERROR_NONE);
  }
  ASSERT_EQ(Write(GrantOf(1, 11), "other"), v1::TENANT_ERROR_NONE);
  RunFor(seconds(1));
  Advance(seconds(20));
  controller().HandleTimer(now);
  controller().HandleTimer(now);
  EXPECT_TRUE(tenant("other").keyspace.leases().empty());
  EXPECT_GE(tenant().keyspace.leases().size(), 1'000U);
  RunFor(seconds(1));
  EXPECT_TRUE(tenant().keyspace.leases().empty());
}

TEST_F(TenantLeasesTest, ADeletedTenantLeavesNoDeadline) {
  ASSERT_EQ(Write(GrantOf(1, 86'400)), v1::TENANT_ERROR_NONE);
  RunFor(seconds(10));
  ASSERT_LT(controller().tenants().NextDeadline(), kNever);
  v1::DeleteTenantRequest deletion;
  deletion.set_name("app");
  ASSERT_EQ(Run(deletion), absl::OkStatus());
  RunFor(seconds(10));
  EXPECT_EQ(controller().tenants().NextDeadline(), kNever);
}

TEST_F(TenantLeasesTest, RenewalsInOneRequestAreJudgedForTheirOwnUserAndLease) {
  for (const v1::TenantWrite& write :
       {GrantOf(1), GrantOf(2), PutOf("own", 0, 1), PutOf("foreign", 0, 2),
        AuthOf(Auth::KIND_ADD_ROLE, "", "role"),
        AuthOf(Auth::KIND_GRANT_PERMISSION, "", "role", "own"), AuthOf(Auth::KIND_ADD_USER, "user"),
        AuthOf(Auth::KIND_GRANT_ROLE, "user", "role")}) {
    ASSERT_EQ(Write(write), v1::TENANT_ERROR_NONE);
  }
  v1::ReadBarrierRequest request;
  for (int i = 0; i < 8; ++i) {
    v1::LeaseQuery& query = *request.add_leases();
    query.set_tenant_id(tenant().id().value());
    query.set_principal(i % 4 < 2 ? "User:app" : "User:user");
    query.set_lease_id(1 + i % 2);
    query.set_renews(true);
  }
  const auto heard = std::make_shared<Heard<v1::ReadBarrierResponse>>();
  controller().tenants().HandleLeases(now, request, {}, Into(heard));
  ASSERT_TRUE(heard->is_ok());
  for (int i = 0; i < 8; ++i) {
    EXPECT_EQ((*heard->reply)->leases(i).error(),
              i % 4 == 3 ? v1::TENANT_ERROR_DENIED : v1::TENANT_ERROR_NONE);
  }
}

// The user "user" may write the prefixes "100/" to "399/". Each of the leases 1 to 200 has a key in
// every prefix, so checking one lease takes 300 searches.
class ManyPermissionsTest : public TenantDutyFixture {
 protected:
  static constexpr int kPrefixes = 300;
  static constexpr int kLeases = 200;

  void SetUp() override {
    log.space.memory_capacity = 0;
    RunFor(seconds(1));
    for (const v1::TenantWrite& write :
         {AuthOf(Auth::KIND_ADD_ROLE, "", "role"), AuthOf(Auth::KIND_ADD_USER, "user"),
          AuthOf(Auth::KIND_GRANT_ROLE, "user", "role")}) {
      ASSERT_EQ(Write(write), v1::TENANT_ERROR_NONE);
    }
    for (int prefix = 100; prefix < 100 + kPrefixes; ++prefix) {
      v1::TenantWrite grant =
          AuthOf(Auth::KIND_GRANT_PERMISSION, "", "role", fmt::format("{}/", prefix));
      grant.mutable_auth()->mutable_permission()->set_range_end(fmt::format("{}0", prefix));
      ASSERT_EQ(Write(grant), v1::TENANT_ERROR_NONE);
    }
    for (int lease = 1; lease <= kLeases; ++lease) {
      ASSERT_EQ(Write(GrantOf(lease)), v1::TENANT_ERROR_NONE);
      v1::TenantWrite puts;
      for (int prefix = 100; prefix < 100 + kPrefixes; ++prefix) {
        puts.MergeFrom(PutOf(fmt::format("{}/{}", prefix, lease), 0, lease));
      }
      ASSERT_EQ(Write(puts), v1::TENANT_ERROR_NONE);
    }
  }

  // Decides a transaction of that user with a put for each of the first `leases` leases.
  tenants::WriteDecision DecidePuts(int leases) {
    v1::TenantWrite write;
    for (int lease = 1; lease <= leases; ++lease) {
      write.MergeFrom(PutOf(fmt::format("100/{}", lease), 0, lease));
    }
    write.set_tenant_id(tenant().id().value());
    write.set_principal("User:user");
    write.mutable_reads();
    return tenants::DecideWrite(*controller().latest(), tenant().settings->generation(), 0, write);
  }
};

TEST_F(ManyPermissionsTest, ATransactionPaysForCheckingItsLeasesUpToALimit) {
  const tenants::WriteDecision few = DecidePuts(10);
  EXPECT_EQ(few.error, v1::TENANT_ERROR_NONE);
  EXPECT_GT(few.work.units(), 10 * kPrefixes);
  EXPECT_EQ(DecidePuts(kLeases).error, v1::TENANT_ERROR_TOO_MANY_COMPARED_KEYS);
}

}  // namespace
}  // namespace kvorum::controller
