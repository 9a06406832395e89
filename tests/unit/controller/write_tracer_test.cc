#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "client/common/text/step_text.h"
#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

class WriteTracerTest : public ControllerFixture {
 protected:
  void SetUp() override {
    controller().SetSlowWriteObserver([this](const std::string& line) { lines.push_back(line); });
    Activate();
  }

  // Ends the turn, and lets `ms` pass.
  void EndTurn(int ms) {
    controller().TraceTurn(now);
    Advance(std::chrono::milliseconds(ms));
  }
  static v1::PutEntryRequest TracedPut() {
    v1::PutEntryRequest request = Put("k");
    request.mutable_options()->set_return_timeline(true);
    return request;
  }
  static std::vector<std::string> TimelineOf(const CommandHeard& heard) {
    std::vector<std::string> steps;
    for (const auto& step : std::get<v1::PutEntryResponse>(**heard->reply).header().timeline()) {
      steps.push_back(StepTime(step) + " " + StepText(step));
    }
    return steps;
  }

  std::vector<std::string> lines;
};

TEST_F(WriteTracerTest, ReturnsTheStepsOfAWriteThatAsks) {
  const int64_t first = RegisterUnfenced(1);
  const int64_t second = RegisterUnfenced(2);
  v1::PutEntryRequest request = TracedPut();
  request.mutable_options()->set_wait(v1::WAIT_APPLIED_BY_ALL);
  const CommandHeard plain = Submit(Put("plain"));
  const CommandHeard traced = Submit(request);
  EndTurn(2);
  CommitAll();
  EndTurn(3);
  Beat(1, first, log.log_end_offset() - 1);
  Beat(2, second, log.log_end_offset());
  EndTurn(4);
  Beat(1, first, log.log_end_offset());
  ASSERT_TRUE(traced->is_ok());
  EXPECT_THAT(TimelineOf(traced),
              testing::ElementsAre("0.00 ms received", "0.00 ms appended", "2.00 ms committed",
                                   "5.00 ms confirmed by broker 2", "9.00 ms confirmed by broker 1",
                                   "9.00 ms answered"));
  EXPECT_THAT(TimelineOf(plain), testing::IsEmpty());
  EXPECT_THAT(lines, testing::IsEmpty());
}

TEST_F(WriteTracerTest, ADryRunHasNoStepsOfOtherWrites) {
  v1::PutEntryRequest request = TracedPut();
  request.mutable_options()->set_validate_only(true);
  Submit(Put("before"));
  const CommandHeard traced = Submit(request);
  Submit(Put("after"));
  EndTurn(1);
  CommitAll();
  ASSERT_TRUE(traced->is_ok());
  EXPECT_THAT(TimelineOf(traced), testing::ElementsAre("0.00 ms received", "1.00 ms answered"));
}

TEST_F(WriteTracerTest, LogsOneSlowWriteASecond) {
  v1::PutEntryRequest request = Put("k");
  request.mutable_options()->set_request_id("00000000-0000-4000-8000-000000000001");
  const RequestContext context{.arrival = now.now - std::chrono::milliseconds(100),
                               .traceparent = "00-ab-cd-01"};
  controller().HandleCommand(now, request, context, [](const auto& /*reply*/) {});
  Submit(Put("also slow"));
  EndTurn(600);
  CommitAll();
  Submit(Put("later"));
  EndTurn(1000);
  CommitAll();
  EXPECT_THAT(lines, testing::ElementsAre(
                         "slow write: PutEntryRequest result=OK "
                         "request_id=00000000-0000-4000-8000-000000000001 traceparent=00-ab-cd-01: "
                         "received 0.00 ms, appended 100.00 ms, committed 700.00 ms, "
                         "answered 700.00 ms",
                         testing::EndsWith("(1 earlier slow writes were not logged)")));
}

}  // namespace
}  // namespace kvorum::controller
