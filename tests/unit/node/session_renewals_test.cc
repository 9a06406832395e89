// Renewals that reach a follower (metadata rule K2).
#include "server/node/session_renewals.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "tests/unit/node/test_cluster.h"

namespace kvorum {
namespace {

class RenewalsTest : public ::testing::Test, private DenialObserver {
 protected:
  using RenewAnswer = std::shared_ptr<Answer<v1::RenewSessionResponse>>;

  void SetUp() override {
    cluster_.base_config.controller.access = {Authorization::kOn, this};
    cluster_.base_config.controller.bootstrap_metadata_level = kMaxMetadataLevel;
    cluster_.StartAll();
    const int32_t leader = cluster_.Elect();
    follower_ = leader % 3 + 1;
    cluster_.caller = std::make_shared<const Caller>(Caller{"User:alice", "10.0.0.1", {}, true});
    v1::OpenSessionRequest open;
    open.mutable_ttl()->set_seconds(10);
    const CommandAnswer opened = cluster_.Submit(leader, open);
    cluster_.Settle();
    ASSERT_TRUE(opened->is_ok()) << opened->status();
    request_.set_session_id(opened->As<v1::OpenSessionResponse>().session_id());
  }

  // Sends the renewal to a follower.
  RenewAnswer Renew(const std::string& principal = "User:alice", const std::string& alias = "") {
    auto answer = std::make_shared<Answer<v1::RenewSessionResponse>>();
    const RequestContext context{
        .caller = std::make_shared<const Caller>(
            Caller{.principal = principal, .address = "10.0.0.1", .principal_alias = alias})};
    cluster_.at(follower_).node().requests().HandleRenewSession(cluster_.now, request_, context,
                                                                Into(answer));
    return answer;
  }
  absl::Status Outcome(const RenewAnswer& answer) {
    cluster_.RunUntil([&] { return !answer->is_waiting(); });
    EXPECT_EQ(answer->times, 1);
    return answer->status();
  }

  TestCluster cluster_{3};
  v1::RenewSessionRequest request_;
  int32_t follower_ = 0;
  int refusals_ = 0;

 private:
  void OnRefused(const Denial& /*refusal*/) override { ++refusals_; }
};

TEST_F(RenewalsTest, ASessionLivesOnRenewalsThroughAFollowerAndThenExpires) {
  for (int i = 0; i < 5; ++i) {
    cluster_.RunFor(std::chrono::seconds(5));
    ASSERT_TRUE(Outcome(Renew()).ok());
  }
  cluster_.RunFor(std::chrono::seconds(12));
  EXPECT_EQ(GetErrorReason(Outcome(Renew())), ErrorReason::SESSION_EXPIRED);
}

TEST_F(RenewalsTest, TheLeaderAuthorizesTheClientsPrincipal) {
  EXPECT_EQ(GetErrorReason(Outcome(Renew("User:mallory"))), ErrorReason::NOT_CONTROLLER);
  EXPECT_EQ(refusals_, 1);
}

TEST_F(RenewalsTest, TheLeaderAlsoChecksTheEarlierSpellingOfThePrincipal) {
  v1::BlockPrincipalRequest block;
  block.set_principal("User:earlier");
  cluster_.Submit(cluster_.Elect(), block);
  cluster_.Settle();
  EXPECT_TRUE(Outcome(Renew()).ok());
  EXPECT_FALSE(Outcome(Renew("User:alice", "User:earlier")).ok());
}

TEST_F(RenewalsTest, ALeaderOfAnEarlierReleaseRenewsNothing) {
  const RenewAnswer answer = Renew();
  cluster_.at(follower_).barriers.back().request.clear_renewal();  // it does not know the field
  EXPECT_EQ(GetErrorReason(Outcome(answer)), ErrorReason::NOT_CONTROLLER);
}

TEST_F(RenewalsTest, ALeaderWithoutAMajorityRenewsNothing) {
  cluster_.hold = [](int32_t, const raft::SendRequest&) { return true; };
  cluster_.RunFor(std::chrono::milliseconds(600));  // the last fetches are answered
  EXPECT_FALSE(Outcome(Renew()).ok());
}

}  // namespace
}  // namespace kvorum
