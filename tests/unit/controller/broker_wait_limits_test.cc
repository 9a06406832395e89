#include <gtest/gtest.h>

#include <memory>

#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

class BrokerWaitLimitsTest : public ControllerFixture {
 protected:
  static v1::PutEntryRequest PutAndWait() {
    v1::PutEntryRequest request = Put("k");
    request.mutable_options()->set_wait(v1::WAIT_APPLIED_BY_ALL);
    return request;
  }
};

TEST_F(BrokerWaitLimitsTest, ACancelledWaitFreesItsPlaceBeforeAndAfterTheCommit) {
  config.max_applied_waits = 1;
  Activate();
  RegisterUnfenced(1);
  for (const bool is_committed : {false, true, false}) {
    cancellation = std::make_shared<Cancellation>();
    const CommandHeard heard = Submit(PutAndWait());
    if (is_committed) {
      CommitAll();
    }
    EXPECT_TRUE(heard->is_waiting());
    cancellation->Cancel();
    CommitAll();
    EXPECT_EQ(heard->times, 1);
  }
}

TEST_F(BrokerWaitLimitsTest, OneOwnersWaitsLeaveSpaceForAnother) {
  config.max_applied_waits = 1;
  Activate();
  RegisterUnfenced(1);
  Submit(PutAndWait());
  EXPECT_EQ(Submit(PutAndWait())->reason(), ErrorReason::CLASS_SHED);
  caller = std::make_shared<const Caller>(Caller{"User:bob", ""});
  EXPECT_TRUE(Submit(PutAndWait())->is_waiting());
}

}  // namespace
}  // namespace kvorum::controller
