#include "server/base/errors.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/base/status_macros.h"

namespace kvorum {
namespace {

TEST(ErrorsTest, AStatusCarriesCodeReasonAndMessage) {
  const absl::Status status =
      MakeError(ErrorReason::STALE_BROKER_EPOCH, "broker 3 has epoch 9 but 7 was sent");
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_EQ(GetErrorReason(status), ErrorReason::STALE_BROKER_EPOCH);
  EXPECT_EQ(status.message(), "broker 3 has epoch 9 but 7 was sent");
}

TEST(ErrorsTest, ForeignStatusesHaveNoReason) {
  EXPECT_EQ(GetErrorReason(absl::InternalError("")), ErrorReason::UNKNOWN);
  EXPECT_EQ(GetErrorReason(absl::OkStatus()), ErrorReason::UNKNOWN);
}

TEST(ErrorsTest, FactsTravelBesideTheReason) {
  absl::Status status = MakeError(ErrorReason::NOT_CONTROLLER, "node 2 is");
  SetErrorFact(status, "leader_id", "2");
  SetErrorFact(status, "leader_epoch", "7");
  EXPECT_THAT(GetErrorFacts(status), testing::ElementsAre(testing::Pair("leader_epoch", "7"),
                                                          testing::Pair("leader_id", "2")));
  EXPECT_EQ(GetErrorReason(status), ErrorReason::NOT_CONTROLLER);
}

TEST(ErrorsTest, NamesParseBack) {
  EXPECT_EQ(ParseErrorReason("UNKNOWN_TOPIC_ID"), ErrorReason::UNKNOWN_TOPIC_ID);
  EXPECT_EQ(ParseErrorReason("unknown_topic_id"), std::nullopt);
}

TEST(ErrorsTest, EachReasonHasARow) {
  const auto* reasons = v1::ErrorReason_descriptor();
  for (int i = 0; i < reasons->value_count(); ++i) {
    const std::string name(reasons->value(i)->name());
    const ErrorInfo& info = GetErrorInfo(static_cast<ErrorReason>(reasons->value(i)->number()));
    EXPECT_EQ(ErrorReasonName(info.reason), name);
    EXPECT_NE(info.code, absl::StatusCode::kOk);
    // Stock retry policies replay UNAVAILABLE, so it may only say that nothing was executed.
    if (info.code == absl::StatusCode::kUnavailable) {
      EXPECT_EQ(info.outcome, Outcome::kNotExecuted) << name;
    }
  }
}

absl::StatusOr<int> Half(int value) {
  if (value % 2 != 0) {
    return MakeError(ErrorReason::INVALID_REQUEST, "odd");
  }
  return value / 2;
}

absl::StatusOr<int> Quarter(int value) {
  KVORUM_ASSIGN_OR_RETURN(const int half, Half(value));
  KVORUM_RETURN_IF_ERROR(Half(half).status());
  return half / 2;
}

TEST(StatusMacrosTest, ReturnTheFirstErrorAsItIs) {
  EXPECT_EQ(*Quarter(8), 2);
  EXPECT_EQ(GetErrorReason(Quarter(6).status()), ErrorReason::INVALID_REQUEST);
  EXPECT_EQ(GetErrorReason(Quarter(5).status()), ErrorReason::INVALID_REQUEST);
}

}  // namespace
}  // namespace kvorum
