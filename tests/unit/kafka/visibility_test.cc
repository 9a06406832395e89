#include <gtest/gtest.h>

#include <chrono>

#include "server/kafka/front/visibility_waits.h"
#include "tests/unit/kafka/front_fixture.h"

namespace kvorum::kafka {
namespace {

class VisibilityTest : public FrontFixture {
 protected:
  // The first Fetch gets the high watermark, or a redirect on a new connection.
  void FetchTwice(const std::vector<int32_t>& brokers) {
    for (const int32_t id : brokers) {
      Fetch(id);
      Fetch(id);
    }
  }
  void Create(bool is_dry_run = false, int32_t timeout_ms = 30'000) {
    CreateTopicsRequest request;
    request.topics = {{.name = "t", .partition_count = 1, .replication_factor = 1}};
    request.validate_only = is_dry_run;
    request.timeout_ms = timeout_ms;
    Ask(kClient, request);
  }
  int MillisecondsUntilAnswered() {
    int waited = 0;
    for (; around.waiting.contains(kClient) && waited < 1'000; ++waited) {
      Pass(std::chrono::milliseconds(1));
    }
    return waited;
  }
};

TEST_F(VisibilityTest, WaitsForTheLastBrokerAndThenForItToApply) {
  FetchTwice({1, 2, 3});
  Create();
  FetchTwice({1, 2});
  Fetch(3);  // it has the records, but does not know yet that they are committed
  Pass(std::chrono::milliseconds(50));
  Fetch(3);
  EXPECT_EQ(MillisecondsUntilAnswered(), 10);
}

TEST_F(VisibilityTest, AStalledBrokerDelaysTheResponseBy200Milliseconds) {
  FetchTwice({1, 2, 3});
  Create();
  FetchTwice({1, 2});
  EXPECT_EQ(MillisecondsUntilAnswered(), 200);
}

TEST_F(VisibilityTest, TheRequestsTimeoutEndsTheWait) {
  FetchTwice({1});
  Create(/*is_dry_run=*/false, /*timeout_ms=*/30);
  EXPECT_EQ(MillisecondsUntilAnswered(), 30);
}

TEST_F(VisibilityTest, ABrokerThatIsFencedIsNoLongerAwaited) {
  FetchTwice({1});
  Create();
  v1::HeartbeatRequest leave = Heartbeat(1, EpochOf(1), End().offset);
  leave.set_want_fence(true);
  Report(leave);
  Settle();
  EXPECT_EQ(MillisecondsUntilAnswered(), 10);
}

TEST_F(VisibilityTest, BrokersThatDoNotFetchFromThisLeaderAreNotAwaited) {
  Create();
  EXPECT_EQ(MillisecondsUntilAnswered(), 0);
  EXPECT_NE(committed->topics().Find("t"), nullptr);
}

TEST_F(VisibilityTest, DryRunsAndFailuresDoNotWait) {
  FetchTwice({1});
  Create(/*is_dry_run=*/true);
  EXPECT_EQ(MillisecondsUntilAnswered(), 0);
  Create();
  EXPECT_EQ(MillisecondsUntilAnswered(), 200);
  Create();  // the topic exists
  EXPECT_EQ(MillisecondsUntilAnswered(), 0);
}

TEST_F(VisibilityTest, AFormerLeaderRespondsAtOnce) {
  FetchTwice({1});
  Create();
  SetLeader(9002);
  EXPECT_EQ(MillisecondsUntilAnswered(), 0);
}

}  // namespace
}  // namespace kvorum::kafka
