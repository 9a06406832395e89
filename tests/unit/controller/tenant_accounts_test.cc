// Tests that the leader shares its work among the tenants, and charges it to their accounts.

#include <gtest/gtest.h>

#include <chrono>
#include <memory>

#include "tests/unit/controller/tenant_duty_fixture.h"

namespace kvorum::controller {
namespace {

class TenantAccountsTest : public TenantDutyFixture {
 protected:
  static constexpr int kKeys = 900;

  void SetUp() override {
    ASSERT_EQ(Write(GrantOf(1, 10)), v1::TENANT_ERROR_NONE);
    v1::TenantWrite puts;
    for (int key = 0; key < kKeys; ++key) {
      puts.MergeFrom(PutOf(fmt::format("keys/{}", key), 0, 1));
    }
    ASSERT_EQ(Write(puts), v1::TENANT_ERROR_NONE);
    controller().tenants().TakeAccounts();
  }

  // Returns a put that compares all keys `times` times.
  static v1::TenantWrite CostlyPut(int times) {
    v1::TenantWrite write = PutOf("guarded", 0);
    for (int i = 0; i < times; ++i) {
      auto& comparison = *write.mutable_transaction()->add_comparisons();
      comparison.set_key("keys/");
      comparison.set_range_end("keys0");
      comparison.set_if_equal(true);
    }
    return write;
  }
};

TEST_F(TenantAccountsTest, ComparedKeysAreChargedToTheCallerAndThePrefix) {
  ASSERT_EQ(Write(CostlyPut(1)), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(Write(PutOf("cheap", 0), "other"), v1::TENANT_ERROR_NONE);
  const tenants::Accounts accounts = controller().tenants().TakeAccounts();
  const tenants::Account& costly = accounts.at(tenant().id());
  EXPECT_GT(costly.users.entries().at("User:app").traffic.work.units(), kKeys);
  EXPECT_GT(costly.prefixes.entries().at("keys/").traffic.work.units(), kKeys);
  EXPECT_LT(accounts.at(tenant("other").id()).total.work.units(), kKeys / 10);
}

TEST_F(TenantAccountsTest, ExpiryIsCharged) {
  RunFor(std::chrono::seconds(12));
  ASSERT_TRUE(tenant().keyspace.keys().empty());
  EXPECT_GT(controller().tenants().TakeAccounts().at(tenant().id()).total.work.units(), kKeys);
}

TEST_F(TenantAccountsTest, ACostlyWritePutsItsTenantLastInTheNextBatch) {
  ASSERT_EQ(Write(CostlyPut(20)), v1::TENANT_ERROR_NONE);
  v1::ForwardWritesRequest request;
  request.set_process(2);
  request.set_batch(1);
  for (const std::string name : {"app", "other"}) {
    v1::TenantWrite& write = *request.add_writes() = name == "app" ? CostlyPut(20) : PutOf("k", 0);
    write.set_tenant_id(tenant(name).id().value());
    write.set_principal("User:" + name);
  }
  controller().tenants().HandleWrites(now, request, [](const auto&) {});
  EXPECT_EQ(tenant("other").keyspace.keys().size(), 1U);
}

}  // namespace
}  // namespace kvorum::controller
