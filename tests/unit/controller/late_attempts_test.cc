// Attempts that arrive after their call has been answered (metadata rule R2).
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

class LateAttemptsTest : public ControllerFixture {
 protected:
  LateAttemptsTest() { config.bootstrap_metadata_level = kMaxMetadataLevel; }

  template <typename Request>
  static Request FirstAttempt(Request request) {
    request.mutable_options()->set_request_id("6f6f3a1c-2f0d-4a53-9a55-0f0a4d1f2b01");
    return request;
  }
  template <typename Request>
  static Request RetryOf(Request request) {
    request.mutable_options()->set_first_attempt_age_ms(3'000);
    return request;
  }
  static v1::DeleteEntriesRequest DeleteJobs() {
    v1::DeleteEntriesRequest request;
    request.mutable_range()->set_prefix("jobs/");
    return FirstAttempt(request);
  }
  CommandHeard Do(const Command& command) {
    CommandHeard heard = Submit(command);
    CommitAll();
    return heard;
  }
  void Start() {
    Activate();
    CommitAll();
  }
};

TEST_F(LateAttemptsTest, EmptyResultOfARetryOutlastsAFailover) {
  Start();
  const CommandHeard retry = Submit(RetryOf(DeleteJobs()));
  EXPECT_TRUE(retry->is_waiting());
  CommitAll();
  ASSERT_TRUE(retry->is_ok());
  Do(Put("jobs/1"));
  controller().Deactivate();
  Start();
  const CommandHeard late = Do(DeleteJobs());
  ASSERT_TRUE(late->is_ok());
  EXPECT_EQ(std::get<v1::DeleteEntriesResponse>(**late->reply).deleted_count(), 0);
  EXPECT_NE(committed->entries().Find("jobs/1"), nullptr);
}

TEST_F(LateAttemptsTest, ErrorOfARetryIsKeptWithItsFacts) {
  Start();
  v1::CommitRequest request;
  request.add_operations()->mutable_delete_entry()->set_key("k");
  const CommandHeard retry = Do(RetryOf(FirstAttempt(request)));
  ASSERT_EQ(retry->reason(), ErrorReason::UNKNOWN_KEY);
  Do(Put("k"));
  const CommandHeard late = Do(FirstAttempt(request));
  EXPECT_EQ(late->status(), retry->status());
  EXPECT_EQ(GetErrorFacts(late->status()).at("operation_index"), "0");
  EXPECT_NE(committed->entries().Find("k"), nullptr);
  EXPECT_EQ(Do(FirstAttempt(Put("other")))->reason(), ErrorReason::REQUEST_ID_REUSED);
}

TEST_F(LateAttemptsTest, FirstAttemptAndTransientErrorAppendNothing) {
  Start();
  RegisterUnfenced(1);
  const Offset end = log.log_end_offset();
  EXPECT_TRUE(Do(DeleteJobs())->is_ok());
  EXPECT_EQ(Do(RetryOf(FirstAttempt(Registration(1, 'b'))))->reason(),
            ErrorReason::DUPLICATE_BROKER_REGISTRATION);
  EXPECT_EQ(log.log_end_offset(), end);
}

TEST_F(LateAttemptsTest, DeniedRetryAppendsNothingAndIsNotDefinite) {
  config.access.authorization = Authorization::kOn;
  Start();
  caller = std::make_shared<const Caller>(Caller{.principal = "User:stranger"});
  const Offset end = log.log_end_offset();
  v1::CreateTopicsRequest topics;
  topics.add_topics()->set_name("orders");
  for (const Command& command :
       {Command(RetryOf(DeleteJobs())), Command(RetryOf(FirstAttempt(topics)))}) {
    EXPECT_EQ(Do(command)->reason(), ErrorReason::OUTCOME_UNKNOWN);
  }
  EXPECT_EQ(Do(DeleteJobs())->reason(), ErrorReason::ENTRY_AUTHORIZATION_FAILED);
  EXPECT_EQ(log.log_end_offset(), end);
}

}  // namespace
}  // namespace kvorum::controller
