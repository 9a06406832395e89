#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class GrpcEvidenceTest : public ControllerFixture, private BrokerNetwork {
 protected:
  void SetUp() override {
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    config.broker_network = this;
    Activate();
  }

  void Start(int32_t id, PortState port = PortState::kOpen, bool early_fencing = true) {
    v1::HoldSessionRequest request;
    request.set_broker_id(id);
    request.set_broker_epoch(epochs[id] = RegisterUnfenced(id));
    request.set_early_fencing(early_fencing);
    controller().HandleHoldSession(now, request, id, {.peer = std::to_string(id)},
                                   [](const auto& /*reply*/) {});
    AnswerProbes(port);
  }
  void Disconnect(int32_t id) { controller().OnHoldEnded(now, id, HoldEnd::kCallerGone); }
  void AnswerProbes(PortState port) {
    RunTimersFor(EarlyFencing::kSettleTime);
    for (const auto& done : std::exchange(probes_, {})) {
      done(now, port);
    }
    if (quorum.has_value()) {
      for (const auto& done : std::exchange(confirmations_, {})) {
        done(now, *quorum);
      }
    }
    RunTimersFor({});
  }
  // By default no port answers, as if the accept queues were full.
  void Pass(Duration duration, PortState ports = PortState::kUnknown) {
    for (const TimePoint end = now.now + duration; now.now < end;) {
      AnswerProbes(ports);
    }
  }
  void StartThree() {
    for (const int32_t id : {1, 2, 3}) {
      Start(id);
    }
  }
  bool IsFencedAfterDisconnect(int32_t id, PortState port = PortState::kRefused) {
    Disconnect(id);
    AnswerProbes(port);
    return IsFenced(id);
  }

  std::map<int32_t, int64_t> epochs;
  std::map<int32_t, TimePoint> silent_since;              // kNever if the silence is unknown
  std::optional<absl::Status> quorum = absl::OkStatus();  // nullopt delays the confirmations

 private:
  void TryPort(const std::string& /*host*/, uint16_t /*port*/,
               std::function<void(Now, PortState)> done) override {
    probes_.push_back(std::move(done));
  }
  std::optional<Duration> ProbeSilence(const std::string& peer) override {
    const auto since = silent_since.find(std::stoi(peer));
    if (since == silent_since.end()) {
      return milliseconds(1050);  // the answer to a keepalive is on its way
    }
    return since->second == kNever ? std::nullopt : std::optional(now.now - since->second);
  }
  void ConfirmQuorum(std::function<void(Now, const absl::Status&)> done) override {
    confirmations_.push_back(std::move(done));
  }
  void OnFenced(BrokerId /*broker*/, std::string_view /*reason*/) override {}
  void OnNotFenced(BrokerId /*broker*/, std::string_view /*reason*/) override {}

  std::vector<std::function<void(Now, const absl::Status&)>> confirmations_;
  std::vector<std::function<void(Now, PortState)>> probes_;
};

TEST_F(GrpcEvidenceTest, FencesOneBrokerPerSessionTimeout) {
  Start(1);
  Start(2);
  EXPECT_TRUE(IsFencedAfterDisconnect(1));
  EXPECT_FALSE(IsFencedAfterDisconnect(2));
}

TEST_F(GrpcEvidenceTest, AnEndedCallAloneIsNoEvidence) {
  Start(1);
  EXPECT_FALSE(IsFencedAfterDisconnect(1, PortState::kOpen));
}

TEST_F(GrpcEvidenceTest, NeedsTheBrokersConsentAndAPortThatWasOpen) {
  Start(1, PortState::kOpen, /*early_fencing=*/false);
  Start(2, PortState::kRefused);
  EXPECT_FALSE(IsFencedAfterDisconnect(1));
  EXPECT_FALSE(IsFencedAfterDisconnect(2));
}

TEST_F(GrpcEvidenceTest, BrokersBehindOneProxyKeepTheirSessions) {
  Start(1);
  Start(2);
  Disconnect(1);
  EXPECT_FALSE(IsFencedAfterDisconnect(2));
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(GrpcEvidenceTest, AHeartbeatWithdrawsTheEvidence) {
  Start(1);
  Disconnect(1);
  Beat(1, epochs[1], committed->provenance().end_offset);
  AnswerProbes(PortState::kRefused);
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(GrpcEvidenceTest, StalledMetadataMarksABrokerButDoesNotFenceIt) {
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

TEST_F(GrpcEvidenceTest, FencesASilentMachineButNotAPausedProcess) {
  StartThree();
  silent_since[1] = now.now;
  Pass(milliseconds(2300));
  EXPECT_FALSE(IsFenced(1));
  Pass(milliseconds(300));
  EXPECT_TRUE(IsFenced(1));
  Pass(seconds(5));
  EXPECT_FALSE(IsFenced(2));
}

TEST_F(GrpcEvidenceTest, AnOpenPortRefutesSilence) {
  StartThree();
  silent_since[1] = now.now;
  Pass(seconds(5), PortState::kOpen);
  EXPECT_FALSE(IsFenced(1));
  Pass(seconds(3));
  EXPECT_TRUE(IsFenced(1));
}

TEST_F(GrpcEvidenceTest, BrokersWithoutConsentAreNeitherFencedNorCounted) {
  StartThree();
  for (const int32_t id : {4, 5, 6}) {
    Start(id, PortState::kOpen, /*early_fencing=*/false);
  }
  silent_since = {{1, now.now}, {4, now.now}};
  Pass(seconds(3));
  EXPECT_TRUE(IsFenced(1));
  EXPECT_FALSE(IsFenced(4));
}

TEST_F(GrpcEvidenceTest, SilenceCountsOnlyWhileMostBrokersAreKnownToAnswer) {
  StartThree();
  silent_since = {{1, now.now}, {2, now.now}};
  Pass(seconds(4));
  silent_since[2] = kNever;
  Pass(seconds(4));
  EXPECT_FALSE(IsFenced(1));
  EXPECT_FALSE(IsFenced(2));
}

TEST_F(GrpcEvidenceTest, AControllerWithoutAQuorumFencesNothing) {
  StartThree();
  quorum = absl::UnavailableError("no quorum");
  silent_since[1] = now.now;
  Pass(seconds(4));
  EXPECT_FALSE(IsFenced(1));
  EXPECT_FALSE(IsFencedAfterDisconnect(2));
}

TEST_F(GrpcEvidenceTest, AConfirmationForAnEarlierLeadershipIsIgnored) {
  Start(1);
  quorum.reset();
  EXPECT_FALSE(IsFencedAfterDisconnect(1));
  CommitAll();
  controller().Deactivate();
  Activate();
  quorum = absl::OkStatus();
  Pass(seconds(1));
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(GrpcEvidenceTest, FencesADisconnectedBrokerWhoseAddressHasVanished) {
  StartThree();
  Disconnect(1);
  Pass(milliseconds(600));
  EXPECT_FALSE(IsFenced(1));
  Pass(milliseconds(300));
  EXPECT_TRUE(IsFenced(1));
}

TEST_F(GrpcEvidenceTest, SparesAPausedProcessWhoseConnectionHasTimedOut) {
  StartThree();
  Pass(seconds(5));
  Disconnect(1);
  Pass(seconds(3));
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(GrpcEvidenceTest, AStalledBrokerIsNotExpectedToFetch) {
  Start(1);
  const Offset stuck = committed->provenance().end_offset;
  for (int i = 0; i < 20; ++i) {
    Pass(seconds(1));
    Beat(1, epochs[1], stuck);
    CommitAll();
  }
  Start(2);
  Start(3);
  Pass(seconds(1));
  EXPECT_FALSE(IsFenced(1));
}

}  // namespace
}  // namespace kvorum::controller
