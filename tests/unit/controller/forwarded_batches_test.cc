// Tests that the leader executes each forwarded batch at most once, in any order of arrival.

#include <gtest/gtest.h>

#include <memory>

#include "tests/unit/controller/tenant_duty_fixture.h"

namespace kvorum::controller {
namespace {

class ForwardedBatchesTest : public TenantDutyFixture {
 protected:
  // Delivers a batch with one put, and returns true if it was executed.
  bool Deliver(int64_t number, uint64_t process = 1) {
    v1::ForwardWritesRequest request;
    request.set_process(process);
    request.set_batch(number);
    v1::TenantWrite& write = *request.add_writes() = PutOf("key", 1);
    write.set_tenant_id(tenant().id().value());
    write.set_principal("User:app");
    const tenants::Revision before = tenant().keyspace.revision();
    const auto heard = std::make_shared<Heard<v1::ForwardWritesResponse>>();
    controller().tenants().HandleWrites(now, request, Into(heard));
    CommitAll();
    EXPECT_TRUE(heard->is_ok());
    return tenant().keyspace.revision() > before;
  }
};

TEST_F(ForwardedBatchesTest, EachExecutesOnceInAnyOrder) {
  for (const int64_t number : {3, 1, 5, 4, 2}) {
    EXPECT_TRUE(Deliver(number)) << number;
    EXPECT_FALSE(Deliver(number)) << number;
  }
  for (int64_t number = 1; number <= 5; ++number) {
    EXPECT_FALSE(Deliver(number)) << number;
  }
  EXPECT_TRUE(Deliver(1, /*process=*/2));
}

TEST_F(ForwardedBatchesTest, ASlowOneExecutesHoweverManyHaveOvertakenIt) {
  for (int64_t number = 2; number < 10 * BatchWindow::kMaxMissing; ++number) {
    ASSERT_TRUE(Deliver(number));
  }
  EXPECT_TRUE(Deliver(1));
}

TEST_F(ForwardedBatchesTest, OneBelowTheWindowNeverExecutes) {
  ASSERT_TRUE(Deliver(2));
  ASSERT_TRUE(Deliver(3 + BatchWindow::kMaxMissing));
  EXPECT_FALSE(Deliver(1));
  EXPECT_TRUE(Deliver(3));
  EXPECT_FALSE(Deliver(1)) << "although the window has a free place again";
  EXPECT_FALSE(Deliver(2));
  EXPECT_FALSE(Deliver(-1));
  EXPECT_TRUE(Deliver(INT64_MAX));
  EXPECT_FALSE(Deliver(4));
}

}  // namespace
}  // namespace kvorum::controller
