// Tests renewals that reach the leader while its followers cannot confirm it.

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "server/metadata/tenants/tenant.h"
#include "tests/unit/node/test_cluster.h"

namespace kvorum {
namespace {

using std::chrono::milliseconds;

// The parameter says whether the renewals go through a follower.
class StalledRenewalsTest : public ::testing::TestWithParam<bool> {
 protected:
  static constexpr int kTtlSeconds = 10;

  void SetUp() override {
    cluster_.base_config.raft.fetch_max_wait = milliseconds(100);
    cluster_.base_config.controller.access = {Authorization::kOn};
    cluster_.base_config.controller.bootstrap_metadata_level = kMaxMetadataLevel;
    cluster_.StartAll();
    leader_ = cluster_.Elect();
    cluster_.caller = std::make_shared<const Caller>(Caller{"User:app", "", {}, true});
    v1::CreateTenantRequest creation;
    creation.set_name("app");
    creation.add_bindings()->set_principal("User:app");
    cluster_.Submit(leader_, creation);
    v1::OpenSessionRequest open;
    open.mutable_ttl()->set_seconds(kTtlSeconds);
    const CommandAnswer opened = cluster_.Submit(leader_, open);
    cluster_.Settle();
    ASSERT_TRUE(opened->is_ok()) << opened->status();
    session_ = opened->As<v1::OpenSessionResponse>().session_id();

    std::vector<ForwardedWrite> writes(1);
    writes[0].write.set_tenant_id(tenant().id().value());
    writes[0].write.set_principal("User:app");
    writes[0].write.mutable_grant()->set_lease_id(1);
    writes[0].write.mutable_grant()->set_ttl_seconds(kTtlSeconds);
    writes[0].done = [](const auto&) {};
    leader().forwarder().Submit(cluster_.now, std::move(writes));
    cluster_.RunFor(std::chrono::seconds(kTtlSeconds) - milliseconds(700));
    // A follower does not fetch while it syncs, so it confirms no round.
    StallFollowers(true);
    cluster_.Submit(leader_, PutRequest("key", "value"));
    cluster_.Settle();
    ASSERT_TRUE(HasSession() && HasLease());
  }

  // Renews the session and the lease, and ends the stall after their first deadlines.
  void RenewDuringStall(const std::string& principal) {
    Node& node = cluster_.at(GetParam() ? leader_ % 3 + 1 : leader_).node();
    v1::RenewSessionRequest renewal;
    renewal.set_session_id(session_);
    node.requests().HandleRenewSession(
        cluster_.now, renewal,
        {.caller = std::make_shared<const Caller>(Caller{.principal = principal})},
        Into(session_answer_));
    v1::ReadBarrierRequest barrier;
    v1::LeaseQuery& query = *barrier.add_leases();
    query.set_tenant_id(tenant().id().value());
    query.set_principal(principal);
    query.set_lease_id(1);
    query.set_renews(true);
    node.tenant_leases().AskLeader(cluster_.now, barrier, Into(lease_answer_));
    cluster_.RunFor(milliseconds(800));
    ASSERT_TRUE(session_answer_->is_waiting() && lease_answer_->is_waiting());
    StallFollowers(false);
    cluster_.RunUntil([&] { return session_answer_->times + lease_answer_->times == 2; });
    ASSERT_EQ(cluster_.at(leader_).active_log.size(), 1U)
        << "a new leader would give them more time";
  }

  Node& leader() { return cluster_.at(leader_).node(); }
  const tenants::Tenant& tenant() {
    return *leader().committed_image()->tenants().FindByName("app");
  }
  bool HasLease() { return !tenant().keyspace.leases().empty(); }
  bool HasSession() { return leader().committed_image()->sessions().Find(session_) != nullptr; }

  const std::shared_ptr<Answer<v1::RenewSessionResponse>> session_answer_ =
      std::make_shared<Answer<v1::RenewSessionResponse>>();
  const std::shared_ptr<Answer<v1::ReadBarrierResponse>> lease_answer_ =
      std::make_shared<Answer<v1::ReadBarrierResponse>>();

 private:
  void StallFollowers(bool is_stalled) {
    for (int32_t id = 1; id <= cluster_.size(); ++id) {
      cluster_.at(id).disk_is_slow = is_stalled && id != leader_;
    }
  }

  TestCluster cluster_{3};
  int32_t leader_ = 0;
  std::string session_;
};

TEST_P(StalledRenewalsTest, CountOnArrival) {
  RenewDuringStall("User:app");
  EXPECT_TRUE(HasSession());
  EXPECT_TRUE(HasLease());
  EXPECT_EQ(session_answer_->status(), absl::OkStatus());
  ASSERT_TRUE(lease_answer_->is_ok());
  EXPECT_EQ((*lease_answer_->reply)->leases(0).error(), v1::TENANT_ERROR_NONE);
}

TEST_P(StalledRenewalsTest, OfAStrangerExtendNothing) {
  RenewDuringStall("User:stranger");
  EXPECT_FALSE(HasSession());
  EXPECT_FALSE(HasLease());
}

INSTANTIATE_TEST_SUITE_P(, StalledRenewalsTest, ::testing::Bool());

}  // namespace
}  // namespace kvorum
