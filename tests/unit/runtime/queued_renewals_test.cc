#include "server/runtime/queued_renewals.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>

#include "server/base/errors.h"

namespace kvorum {
namespace {

class QueuedRenewalsTest : public ::testing::Test {
 protected:
  // `number` identifies the call.
  QueuedRenewals::Call Renewal(int64_t number, int64_t epoch, const std::string& principal) {
    v1::ClaimPartitionsRequest request;
    request.set_broker_epoch(epoch);
    request.set_highest_token(number);
    return {
        request,
        {.caller = std::make_shared<const Caller>(Caller{.principal = principal})},
        [this, number](const auto& reply) { refusals[number] = GetErrorReason(reply.status()); }};
  }
  bool Add(const QueuedRenewals::Call& call) {
    return queue.Add(QueuedRenewals::KeyOf(call), call);
  }

  QueuedRenewals queue;
  std::map<int64_t, ErrorReason> refusals;
};

TEST_F(QueuedRenewalsTest, ANewerCallOfTheSameNodeAndPrincipalTakesTheQueuedOnesPlace) {
  EXPECT_TRUE(Add(Renewal(1, 7, "User:a")));
  EXPECT_TRUE(Add(Renewal(2, 8, "User:a")));
  EXPECT_TRUE(Add(Renewal(3, 7, "User:b")));
  EXPECT_FALSE(Add(Renewal(4, 7, "User:a")));
  EXPECT_EQ(refusals, (std::map<int64_t, ErrorReason>{{1, ErrorReason::LIMIT_EXCEEDED}}));
  const QueuedRenewals::Call newest = queue.Take({0, 7, "User:a", false});
  EXPECT_EQ(std::get<v1::ClaimPartitionsRequest>(newest.command).highest_token(), 4);
  EXPECT_TRUE(Add(Renewal(5, 7, "User:a"))) << "a call that has begun is not replaced";
}

}  // namespace
}  // namespace kvorum
