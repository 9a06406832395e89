#include <gtest/gtest.h>

#include <map>

#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

class CrashDetectorTest : public ControllerFixture {
 protected:
  void SetUp() override {
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    config.probe_port = [this](const v1::Endpoint& /*endpoint*/, auto done) {
      probes_.push_back(std::move(done));
    };
    Activate();
  }

  void Start(int32_t id, ProbedPort port = ProbedPort::kOpen, bool early_fencing = true) {
    v1::HoldSessionRequest request;
    request.set_broker_id(id);
    request.set_broker_epoch(epochs[id] = RegisterUnfenced(id));
    request.set_early_fencing(early_fencing);
    controller().HandleHoldSession(now, request, id, {}, [](const auto& /*reply*/) {});
    AnswerProbes(port);
  }
  void Disconnect(int32_t id) { controller().OnHoldEnded(now, id, HoldEnd::kCallerGone); }
  void AnswerProbes(ProbedPort port) {
    RunTimersFor(CrashDetector::kSettleTime);
    for (const auto& done : std::exchange(probes_, {})) {
      done(now, port);
    }
    RunTimersFor({});
  }
  bool IsFencedAfterDisconnect(int32_t id, ProbedPort port = ProbedPort::kRefused) {
    Disconnect(id);
    AnswerProbes(port);
    return IsFenced(id);
  }

  std::map<int32_t, int64_t> epochs;

 private:
  std::vector<std::function<void(Now, ProbedPort)>> probes_;
};

TEST_F(CrashDetectorTest, FencesOneBrokerPerSessionTimeout) {
  Start(1);
  Start(2);
  EXPECT_TRUE(IsFencedAfterDisconnect(1));
  EXPECT_FALSE(IsFencedAfterDisconnect(2));
}

TEST_F(CrashDetectorTest, AnEndedCallAloneIsNoEvidence) {
  Start(1);
  EXPECT_FALSE(IsFencedAfterDisconnect(1, ProbedPort::kOpen));
}

TEST_F(CrashDetectorTest, NeedsTheBrokersConsentAndAPortThatWasOpen) {
  Start(1, ProbedPort::kOpen, /*early_fencing=*/false);
  Start(2, ProbedPort::kRefused);
  EXPECT_FALSE(IsFencedAfterDisconnect(1));
  EXPECT_FALSE(IsFencedAfterDisconnect(2));
}

TEST_F(CrashDetectorTest, BrokersBehindOneProxyKeepTheirSessions) {
  Start(1);
  Start(2);
  Disconnect(1);
  EXPECT_FALSE(IsFencedAfterDisconnect(2));
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(CrashDetectorTest, AHeartbeatWithdrawsTheEvidence) {
  Start(1);
  Disconnect(1);
  Beat(1, epochs[1], committed->provenance().end_offset);
  AnswerProbes(ProbedPort::kRefused);
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(CrashDetectorTest, StalledMetadataMarksABrokerButDoesNotFenceIt) {
  Start(1);
  const Offset stuck = committed->provenance().end_offset;
  for (int i = 0; i < 20; ++i) {
    RunTimersFor(std::chrono::seconds(1));
    Beat(1, epochs[1], stuck);
    CommitAll();
  }
  EXPECT_TRUE(committed->brokers().IsStalled(BrokerId(1)));
  EXPECT_FALSE(IsFenced(1));
  Beat(1, epochs[1], committed->provenance().end_offset);
  EXPECT_FALSE(controller().latest()->brokers().IsStalled(BrokerId(1)));
}

}  // namespace
}  // namespace kvorum::controller
