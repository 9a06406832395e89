#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "server/commands/brokers/stop_check.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/metadata_level.h"
#include "tests/unit/shards/exclusive_topics_fixture.h"

namespace kvorum::controller {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// The nodes have fixed ids and report no progress.
class ExclusiveTopicsTest : public ExclusiveTopicsFixture {
 protected:
  // Broker 1 holds all partitions.
  void SetUp() override {
    Start();
    Join(1);
    CreateShards(kShards);
    ASSERT_EQ(Sync(1).granted_size(), kShards);
  }
};

TEST_F(ExclusiveTopicsTest, ANewNodeGetsItsShareOnceItIsReleased) {
  RegisterUnfenced(3);
  Join(2);
  EXPECT_EQ(LeadersOn(3), 0) << "it does not serve the topic";
  EXPECT_EQ(Sync(1).revoked_tokens_size(), 3);
  EXPECT_EQ(Sync(2).granted_size(), 0);
  Sync(1);
  EXPECT_EQ(Sync(2).granted_size(), 3);
}

TEST_F(ExclusiveTopicsTest, OnlyTheLeaseTakesPartitionsFromAFencedBroker) {
  v1::HeartbeatRequest fence = Heartbeat(1, nodes[1].broker_epoch(), log.log_end_offset());
  fence.set_want_fence(true);
  Report(fence);
  Join(2);
  EXPECT_TRUE(Sync(1).is_fenced());
  EXPECT_EQ(LeadersOn(1), kShards);
  ExpectGrantAfter(kLease, 2, kShards);
}

TEST_F(ExclusiveTopicsTest, ALowerLimitAppliesOnlyToNewNodes) {
  config.policy.max_lease = seconds(2);
  Recover();
  Pass(kLease);
  Sync(1);
  EXPECT_EQ(Sync(1).granted_size(), kShards);
  EXPECT_THAT(Problems().long_lease_brokers(), testing::ElementsAre(1));
  v1::ClaimPartitionsRequest fresh = nodes[1];
  fresh.set_broker_id(2);
  fresh.set_broker_epoch(RegisterUnfenced(2));
  fresh.clear_highest_token();
  EXPECT_EQ(Do(fresh)->reason(), ErrorReason::INVALID_REQUEST);
}

TEST_F(ExclusiveTopicsTest, AnOwnerIsSafeToStop) {
  Join(2);
  ASSERT_GT(LeadersOn(1), 0);
  EXPECT_EQ(CheckSafeToStop(*committed, BrokerId(1), /*accepts_outage=*/false), absl::OkStatus());
}

TEST_F(ExclusiveTopicsTest, ClaimsOutlastTheRegistration) {
  const v1::PartitionClaim claim = last_claim;
  Join(2);
  Do(Unregistration(1));
  EXPECT_EQ(Do(nodes[1])->reason(), ErrorReason::BROKER_ID_NOT_REGISTERED);
  EXPECT_EQ(GuardedWrite(claim), ErrorReason::UNKNOWN);
  ExpectGrantAfter(kLease, 2, kShards);
  EXPECT_EQ(GuardedWrite(claim), ErrorReason::LOCK_NOT_HELD);
}

TEST_F(ExclusiveTopicsTest, AFailoverRestartsLeases) {
  Pass(seconds(4));
  controller().Deactivate();
  Activate();
  Join(2);
  ExpectGrantAfter(kLease, 2, kShards);
}

TEST_F(ExclusiveTopicsTest, ClaimsOfADeletedTopicBlockItsName) {
  Join(2);
  DeleteShards();
  CreateShards(4 * kShards);
  ExpectGrantAfter(kLease, 2, 4 * kShards);
}

TEST_F(ExclusiveTopicsTest, ADelayedCallReleasesNoLaterClaim) {
  nodes[1].clear_held_tokens();
  const v1::ClaimPartitionsRequest release = nodes[1];
  EXPECT_TRUE(Sync(1).is_waiting());
  EXPECT_EQ(Sync(1).granted_size(), kShards);
  Do(release);
  EXPECT_EQ(Sync(1).revoked_tokens_size(), 0);
}

TEST_F(ExclusiveTopicsTest, ARecoveryGrantsNothingForTheLongestLease) {
  Recover();
  EXPECT_EQ(GuardedWrite(last_claim), ErrorReason::LOCK_NOT_HELD);
  EXPECT_EQ(Sync(1).revoked_tokens_size(), kShards);
  ExpectGrantAfter(config.policy.max_lease, 1, kShards);
}

TEST_F(ExclusiveTopicsTest, ADeclinedPartitionIsRetriedWithABackoffOrMoved) {
  const auto decline = [this] {
    nodes[1].mutable_held_tokens()->RemoveLast();
    nodes[1].add_declined_tokens(last_claim.token());
  };
  for (const int backoff : {1, 2, 4}) {
    decline();
    ExpectGrantAfter(seconds(backoff), 1, 1);
  }
  decline();
  Sync(1);
  Join(2);
  EXPECT_EQ(Sync(2).granted_size(), 1);
}

TEST_F(ExclusiveTopicsTest, RefusesBadCallsAndManualChanges) {
  std::vector<v1::ClaimPartitionsRequest> bad(5, nodes[1]);
  bad[0].clear_lease();
  bad[1].mutable_lease()->set_seconds(31);
  bad[2].mutable_lease()->set_seconds(2);
  bad[3].mutable_options()->set_reason("why");
  const std::vector<int64_t> too_many(kMaxClaimsPerLease + 1, 1);
  bad[4].mutable_held_tokens()->Assign(too_many.begin(), too_many.end());
  const Offset end = log.log_end_offset();
  for (const auto& request : bad) {
    EXPECT_EQ(Do(request)->reason(), ErrorReason::INVALID_REQUEST);
  }
  v1::CreatePartitionsRequest grow;
  grow.add_topics()->set_name("shards");
  grow.mutable_topics(0)->set_new_partition_count(kShards + 1);
  Do(grow);
  EXPECT_EQ(log.log_end_offset(), end);

  RegisterUnfenced(2);
  v1::AlterPartitionReassignmentsRequest move;
  move.add_partitions()->mutable_topic()->set_name("shards");
  move.mutable_partitions(0)->add_replicas(2);
  Do(move);
  EXPECT_EQ(committed->topics().LoadOf(BrokerId(2)).replicas, 0);
}

TEST_F(ExclusiveTopicsTest, RandomChangesStayBalancedAndSurviveASnapshot) {
  Random random(1);
  for (int step = 0; step < 300; ++step) {
    const auto id = static_cast<int32_t>(random.Between(1, 5));
    if (!nodes.contains(id)) {
      Join(id);
    } else if (random.Below(6) == 0) {
      Do(Unregistration(id));
      nodes.erase(id);
    } else {
      Sync(id);
    }
    Pass(milliseconds(random.Below(1000)));
    // An expired lease counts as a crash, which delays levelling until it is forgotten.
    if (step % 60 == 59) {
      for (Duration left = std::chrono::minutes(11); left > Duration::zero(); left -= kLease / 2) {
        for (const auto& [broker, node] : nodes) {
          Sync(broker);
        }
        Pass(kLease / 2);
      }
      std::multiset<int32_t> shares;
      for (const auto& [broker, node] : nodes) {
        shares.insert(LeadersOn(broker));
      }
      ASSERT_EQ(committed->topics().count(PartitionTrait::kLeaderless),
                shares.empty() ? kShards : 0);
      ASSERT_TRUE(shares.empty() || *shares.rbegin() - *shares.begin() <= 1) << step;
    }
    MetadataDelta copy(*MetadataImage::Empty());
    ImageCursor records(committed, Audience::kControllers);
    for (v1::MetadataRecord record; records.Next(record);) {
      copy.Replay(record, log.log_end_offset());
    }
    ASSERT_EQ(copy.Apply(committed->provenance())->StateHash(), committed->StateHash());
  }
}

}  // namespace
}  // namespace kvorum::controller
