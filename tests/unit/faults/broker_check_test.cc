// Tests edge cases of the broker check on a fake clock. tests/trouble covers real brokers.

#include "server/faults/broker_check.h"

#include <google/protobuf/text_format.h>

#include "gtest/gtest.h"
#include "server/faults/fault_state.h"

namespace kvorum::faults {
namespace {

template <typename Message>
Message FromText(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message;
}

// A broker that has applied a snapshot at 10, and was given a commit up to 14.
class BrokerCheckTest : public ::testing::Test {
 protected:
  BrokerCheckTest() {
    check_.OnCall("first connection");
    check_.OnRegister(FromText<v1::RegisterBrokerRequest>(
        "incarnation_id: 'a' features { name: 'metadata.version' max_level: 12 }"));
    check_.OnRegistered(5, /*is_answer_lost=*/false);
    Subscribe("");
    Deliver("hello { snapshot_follows: true start { offset: 10 epoch: 2 } }");
    Deliver("snapshot_end { position { offset: 10 epoch: 2 } }");
    Beat("applied_offset: 10");
    Deliver("commit { from: 10 to { offset: 14 epoch: 2 } }");
  }

  void Subscribe(const std::string& text) {
    check_.stream().OnSubscribe(FromText<v1::SubscribeRequest>(text));
  }
  void Deliver(const std::string& text) {
    check_.stream().OnDelivered(FromText<v1::MetadataUpdate>(text));
  }
  void Beat(const std::string& request, const std::string& response = "") {
    check_.OnHeartbeat(FromText<v1::HeartbeatRequest>(request));
    check_.OnHeartbeatAnswered(FromText<v1::HeartbeatResponse>(response));
  }
  // Keeps the broker at `offset` for longer than the session timeout.
  void StayAt(int offset, bool is_hindered) {
    for (int i = 0; i < 10; ++i) {
      check_.Advance(std::chrono::seconds(1), is_hindered);
      Beat("applied_offset: " + std::to_string(offset));
    }
  }
  std::string PointsWith(dev::v1::CheckedPoint::Verdict verdict) const {
    std::string names;
    const dev::v1::CheckBrokerResponse report = check_.Report(*KindsWithout({}));
    for (const dev::v1::CheckedPoint& point : report.points()) {
      if (point.verdict() == verdict) {
        names += (names.empty() ? "" : " ") + point.name();
      }
    }
    return names;
  }
  std::string Failed() const { return PointsWith(dev::v1::CheckedPoint::VERDICT_FAILED); }
  std::string Passed() const { return PointsWith(dev::v1::CheckedPoint::VERDICT_PASSED); }

  BrokerCheck check_{std::chrono::seconds(9), /*is_announced=*/false};
};

TEST_F(BrokerCheckTest, PassesOnlyWhatHasHappened) {
  EXPECT_EQ(Passed(), "registers features serves acknowledges true-offsets");
}

TEST_F(BrokerCheckTest, ABrokerMayLackWhatWasDeliveredButNotWhatItReported) {
  Subscribe("resume_from { offset: 10 epoch: 2 }");
  EXPECT_EQ(Failed(), "");
  Beat("applied_offset: 14");
  Subscribe("resume_from { offset: 10 epoch: 2 }");
  EXPECT_EQ(Failed(), "resumes");
}

TEST_F(BrokerCheckTest, AnOffsetWithoutItsEpochIsNoPosition) {
  Subscribe("resume_from { offset: 14 }");
  EXPECT_EQ(Failed(), "resumes");
}

TEST_F(BrokerCheckTest, ReportsMayOvertakeEachOtherButNotTheStream) {
  Beat("applied_offset: 14");
  Beat("applied_offset: 10");
  EXPECT_EQ(Failed(), "");
  Beat("applied_offset: 15");
  EXPECT_EQ(Failed(), "true-offsets");
}

TEST_F(BrokerCheckTest, ThePositionMayBeDroppedAtReset) {
  Deliver("reset {}");
  Beat("applied_offset: 14");
  Subscribe("");
  EXPECT_EQ(Failed(), "");
}

TEST_F(BrokerCheckTest, TheSnapshotAfterResetMustBeReported) {
  Deliver("reset {}");
  Deliver("snapshot_end { position { offset: 20 epoch: 2 } }");
  StayAt(14, /*is_hindered=*/false);
  EXPECT_EQ(Failed(), "reset");
}

TEST_F(BrokerCheckTest, ABrokerMustReturnAfterItWasCutOff) {
  check_.OnStepBegun({.number = 1, .kind = Kind::kCutOff});
  check_.OnReconnected();
  for (int i = 0; i < 10; ++i) {
    check_.Advance(std::chrono::seconds(1), /*is_hindered=*/false);
    Beat("applied_offset: 14", "is_fenced: true");
  }
  EXPECT_EQ(Failed(), "returns");
}

TEST_F(BrokerCheckTest, TimeUnderTroubleIsNotHeldAgainstTheBroker) {
  StayAt(10, /*is_hindered=*/true);
  EXPECT_EQ(Failed(), "");
  StayAt(10, /*is_hindered=*/false);
  EXPECT_EQ(Failed(), "acknowledges");
}

TEST_F(BrokerCheckTest, ABrokerBetweenTwoStreamsHasNotVanished) {
  check_.Advance(std::chrono::seconds(10), /*is_hindered=*/false);
  check_.stream().OnClosed();
  check_.Advance(std::chrono::seconds(1), /*is_hindered=*/false);
  EXPECT_FALSE(check_.has_ended());
  check_.Advance(std::chrono::seconds(9), /*is_hindered=*/false);
  EXPECT_TRUE(check_.has_ended());
}

TEST_F(BrokerCheckTest, WhoKeptAskingToLeaveAndGaveUpGetsNoVerdict) {
  const std::string before = Passed();
  Beat("want_shutdown: true", "in_controlled_shutdown: true");
  Beat("want_shutdown: true", "in_controlled_shutdown: true");
  check_.OnProcessEnded("ended");
  EXPECT_EQ(Failed(), "");
  EXPECT_EQ(Passed(), before);
}

TEST_F(BrokerCheckTest, AnUnaskedIncarnationOnANewConnectionIsTheNextProcess) {
  const auto next = FromText<v1::RegisterBrokerRequest>("incarnation_id: 'b'");
  EXPECT_TRUE(check_.IsOfSuccessor(next, "second connection"));
  EXPECT_FALSE(check_.IsOfSuccessor(next, "first connection"));
  check_.OnRegistrationGone(5);
  EXPECT_FALSE(check_.IsOfSuccessor(next, "second connection"));
}

TEST_F(BrokerCheckTest, AStopThatTimedOutIsNeitherCleanNorACrash) {
  Beat("want_shutdown: true", "in_controlled_shutdown: true");
  Beat("want_shutdown: true", "in_controlled_shutdown: true");
  check_.OnProcessEnded("ended");
  for (const int previous_epoch : {-1, 5}) {
    BrokerCheck next(std::chrono::seconds(9), /*is_announced=*/true);
    next.Succeed(check_);
    v1::RegisterBrokerRequest request;
    request.set_previous_broker_epoch(previous_epoch);
    next.OnRegister(request);
    const dev::v1::CheckBrokerResponse report = next.Report({});
    for (const dev::v1::CheckedPoint& point : report.points()) {
      EXPECT_TRUE(!point.name().ends_with("-restart") ||
                  point.verdict() == dev::v1::CheckedPoint::VERDICT_NOT_EXERCISED);
    }
  }
}

TEST_F(BrokerCheckTest, TheCommitsBeforeAnUnknownRecordMayStillBeReported) {
  check_.SendUnknownRecords();
  Beat("applied_offset: 14");
  EXPECT_EQ(Failed(), "");
  Beat("applied_offset: 15");
  EXPECT_EQ(Failed(), "unknown-record");
}

TEST(TroubleStageTest, BrokersThatHaveEndedMakeRoomForOthers) {
  FaultState stage{.settings = {}};
  MutexLock lock(stage.mutex);
  for (size_t id = 0; id < FaultState::kMaxBrokers; ++id) {
    ASSERT_NE(stage.Watch(static_cast<int32_t>(id)), nullptr);
  }
  EXPECT_EQ(stage.Watch(1000), nullptr);
  stage.Watch(3)->OnProcessEnded("ended");
  EXPECT_NE(stage.Watch(1000), nullptr);
}

}  // namespace
}  // namespace kvorum::faults
