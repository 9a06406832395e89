// A retry tells the controller how long ago its first attempt was sent (guarantee W3).

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "client/controller_client.h"
#include "tests/unit/client/fake_controller.h"

namespace kvorum::client {
namespace {

using ::testing::ElementsAre;
using ::testing::Ge;

constexpr int64_t kNoAge = -1;

grpc::Status Unknown(const std::string& retry = "read_again_first") {
  return testing::MakeStatus({grpc::StatusCode::UNKNOWN, "OUTCOME_UNKNOWN", "unknown", retry});
}

class RetryAgeTest : public ::testing::Test {
 protected:
  Result<v1::PutEntryResponse> Put(const std::vector<grpc::Status>& answers,
                                   const v1::PutEntryRequest& request = {}) {
    testing::FakeController leader;
    leader.on_put = [&](const v1::PutEntryRequest& attempt, auto&) {
      const v1::WriteOptions& options = attempt.options();
      ages.push_back(options.has_first_attempt_age_ms() ? options.first_attempt_age_ms() : kNoAge);
      return ages.size() <= answers.size() ? answers[ages.size() - 1] : grpc::Status::OK;
    };
    return ControllerClient(std::make_shared<Endpoints>(std::vector{leader.endpoint()}))
        .PutEntry(request);
  }

  std::vector<int64_t> ages;
};

TEST_F(RetryAgeTest, OnlyARetryOfAnUnknownOutcomeHasAnAge) {
  EXPECT_TRUE(Put({testing::NotController(""), Unknown()}).ok());
  EXPECT_THAT(ages, ElementsAre(kNoAge, kNoAge, Ge(0)));
}

TEST_F(RetryAgeTest, TheAgeIncludesTheAttemptsOfTheApplication) {
  v1::PutEntryRequest request;
  request.mutable_options()->set_first_attempt_age_ms(60'000);
  EXPECT_TRUE(Put({Unknown()}, request).ok());
  EXPECT_THAT(ages, ElementsAre(Ge(60'000), Ge(60'000)));
}

TEST_F(RetryAgeTest, ARetryThatIsTooOldEndsTheCall) {
  const auto answer = Put({Unknown(), Unknown("no")});
  ASSERT_FALSE(answer.ok());
  EXPECT_EQ(answer.error().outcome, Outcome::kUnknown);
  EXPECT_EQ(ages.size(), 2U);
}

}  // namespace
}  // namespace kvorum::client
