#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <limits>

#include "server/commands/claims/placement_view.h"
#include "server/metadata/configs/config_keys.h"
#include "tests/unit/shards/services_fixture.h"

namespace kvorum::controller {
namespace {

using std::chrono::seconds;

// Metadata rules X14 to X16. tests/sim/placement measures levelling by load at scale.
class PlacementRulesTest : public ServicesTest {
 protected:
  PlacementRulesTest() { config.limits.max_ephemeral_nodes = 100; }

  void Set(const char* name, const std::string& value) {
    ASSERT_EQ(SetConfig(v1::CONFIG_RESOURCE_TYPE_TOPIC, "shards", name, value), 0);
  }
  int32_t ArriveIn(const std::string& rack, double capacity = 0) {
    v1::RegisterBrokerRequest pod = Pod();
    pod.set_rack(rack);
    pod.set_capacity(capacity);
    const int32_t id = Arrive(pod);
    nodes[id].set_capacity(capacity);
    Progress(id).set_accepts_standbys(true);
    return id;
  }
  // Like Settle, but the nodes also prepare their standbys and report `rates`.
  void Serve(seconds time) {
    for (int round = 0; round < time.count() + 6; ++round) {
      Pass(seconds(round < time.count() ? 1 : 0));
      for (auto& [id, node] : nodes) {
        const int64_t clock_s = now.now.time_since_epoch() / seconds(1);
        node.mutable_load()->Clear();
        node.mutable_load()->set_clock_ms(1'000 * clock_s);
        for (const Claim* claim : committed->claims().OfLease(BrokerEpoch(node.broker_epoch()))) {
          node.mutable_load()->add_tokens(claim->token);
          node.mutable_load()->add_totals(rates[claim->partition] * static_cast<double>(clock_s));
        }
        const v1::ClaimPartitionsResponse response = Sync(id);
        *Progress(id).mutable_ready() = response.incoming();
        *Progress(id).mutable_prepared_standbys() = response.standby();
      }
    }
  }
  static v1::ClaimPartitionsRequest ExitOf(v1::ClaimPartitionsRequest node) {
    node.clear_topics();
    node.clear_held_tokens();
    node.clear_progress();
    node.set_highest_token(std::numeric_limits<int64_t>::max());
    node.set_has_exited(true);
    return node;
  }
  // Returns the node's last renewal.
  v1::ClaimPartitionsRequest Kill(int32_t id) {
    const v1::ClaimPartitionsRequest node = nodes.extract(id).mapped();
    EXPECT_TRUE(Do(ExitOf(node))->reply.value().ok());
    return node;
  }
  const Topic& Shards() { return *committed->topics().Find("shards"); }
  v1::TopicPlacement Placement() {
    return DescribePlacement(*committed, *controller().shard_reports(), Shards());
  }
  std::vector<v1::PartitionOwner> Owners() {
    std::vector<v1::PartitionOwner> owners;
    owners.reserve(kShards);
    for (int32_t index = 0; index < kShards; ++index) {
      owners.push_back(DescribeOwner(*committed, *controller().shard_reports(), Shards(), index));
    }
    return owners;
  }
  std::string Name(int32_t id) { return NameOfNode(*committed, BrokerId(id)); }
  int StandbyCount(int32_t id) {
    const std::vector<v1::PartitionOwner> owners = Owners();
    return static_cast<int>(
        std::ranges::count(owners, Name(id), &v1::PartitionOwner::standby_name));
  }
  void FailOver() {
    controller().Deactivate();
    Activate();
  }

  std::array<double, kShards> rates{};
};

TEST_F(PlacementRulesTest, PartitionsFollowTheCapacitiesAlsoAfterAFailover) {
  nodes[first].set_capacity(1);
  const int32_t large = ArriveIn("", 3);
  const int32_t unknown = ArriveIn("");
  Serve({});
  EXPECT_THAT((std::array{Held(first), Held(unknown), Held(large)}), testing::ElementsAre(1, 2, 3));
  FailOver();
  Serve(kLease);
  EXPECT_EQ(Placement().moves_size(), 0);
  for (const double bad : {-1.0, 1e7, std::numeric_limits<double>::quiet_NaN()}) {
    nodes[first].set_capacity(bad);
    EXPECT_EQ(Do(nodes[first])->reason(), ErrorReason::INVALID_REQUEST) << bad;
  }
}

TEST_F(PlacementRulesTest, ATinyNodeKeepsOnePartitionInsteadOfTryingOneAfterAnother) {
  nodes[first].set_capacity(1'000);
  const int32_t tiny = ArriveIn("", 1);
  Serve({});
  const int64_t last_token = last_claim.token();
  Serve(kLease);
  EXPECT_EQ(Held(tiny), 1);
  EXPECT_EQ(last_claim.token(), last_token);
}

TEST_F(PlacementRulesTest, LoadMovesPartitionsOnlyWithTheConfigAndWithinTheBudget) {
  ArriveIn("");
  rates = {900, 100, 100, 100, 100, 100};
  Serve(seconds(40));
  EXPECT_EQ(Held(first), 3);
  EXPECT_NEAR(Owners()[0].load(), 900, 1);
  EXPECT_EQ(Placement().hottest(0).partition_index(), 0);

  FailOver();
  Set(kMovesPerHour, "40");
  Set(kLevellingByLoad, "true");
  const int32_t hot = Owners()[0].broker_id();
  Serve(seconds(80));
  EXPECT_EQ(Held(hot), 3) << "a new leader has no moves saved up";
  EXPECT_TRUE(Problems().services(0).awaits_move_budget());
  Serve(seconds(30));
  EXPECT_EQ(Held(hot), 2);
  Serve(seconds(90));
  EXPECT_EQ(Held(hot), 1);
  EXPECT_FALSE(Problems().services(0).awaits_move_budget());
  EXPECT_EQ(Placement().moves(0).cause(), "levelling");
  EXPECT_THAT(Problems().services(0).oversized().indexes(), testing::ElementsAre(0));
}

TEST_F(PlacementRulesTest, ANewLeaderLevelsByLoadOnlyAfterAMinute) {
  Set(kLevellingByLoad, "true");
  Set(kMovesPerHour, "0");
  FailOver();
  const int32_t second = ArriveIn("");
  Serve(seconds(55));
  EXPECT_EQ(Held(second), 1);
  Serve(seconds(20));
  EXPECT_EQ(Held(second), 3) << "a new node brings its own moves";
}

TEST_F(PlacementRulesTest, ADelayedOrMalformedLoadReportChangesNoEstimate) {
  rates.fill(50);
  Serve(seconds(5));
  v1::ClaimPartitionsRequest delayed = nodes[first];
  Serve(seconds(5));
  Do(delayed);
  delayed.mutable_load()->add_totals(1);
  EXPECT_EQ(Do(delayed)->reason(), ErrorReason::INVALID_REQUEST);
  Serve(seconds(5));
  EXPECT_NEAR(Placement().nodes(0).load(), 50 * kShards, 0.01);
}

TEST_F(PlacementRulesTest, AWitnessEndsALeaseButNotThatOfTheNextOwner) {
  const int32_t second = ArriveIn("");
  Serve(2 * kLease);
  v1::ClaimPartitionsRequest contradictory = nodes[first];
  contradictory.set_has_exited(true);
  EXPECT_EQ(Do(contradictory)->reason(), ErrorReason::INVALID_REQUEST);
  Kill(first);
  EXPECT_EQ(Sync(second).granted_size(), 3);
  EXPECT_EQ(Placement().moves(0).cause(), "crash");

  const v1::ClaimPartitionsRequest dead = Kill(second);
  const int32_t third = ArriveIn("");
  for (int second_count = 1; second_count < kLease.count(); ++second_count) {
    Pass(seconds(1));
    EXPECT_EQ(Sync(third).granted_size(), 0);
  }
  EXPECT_TRUE(committed->claims().FindLease(BrokerEpoch(dead.broker_epoch())) != nullptr);
  Serve(seconds(2));
  EXPECT_EQ(Held(third), kShards);
  Serve(2 * kLease);
  const int32_t fourth = ArriveIn("");
  Kill(third);  // it had served them for a lease
  // Three partitions were in all three crashes. It tries two of those, and gets all the others.
  EXPECT_EQ(Sync(fourth).granted_size(), kShards - 1);
}

TEST_F(PlacementRulesTest, ADelayedRenewalDoesNotWithdrawAWitnessedCrash) {
  v1::RegisterBrokerRequest pod;
  for (int crash = 0; crash < 3; ++crash) {
    pod = Pod();
    pod.set_name("bad");
    const int32_t id = Arrive(pod);
    if (crash < 2) {
      const v1::ClaimPartitionsRequest delayed = Kill(id);
      EXPECT_EQ(Do(delayed)->reason(), ErrorReason::BROKER_ID_NOT_REGISTERED);
    }
  }
  EXPECT_THAT(Problems().services(0).probation_nodes(), testing::ElementsAre("bad"));
}

TEST_F(PlacementRulesTest, AStandbyInAnotherRackGetsThePartitionAndSurvivesAFailover) {
  Set(kStandby, "true");
  Kill(first);
  const std::vector<int32_t> east = {ArriveIn("east"), ArriveIn("east")};
  const std::vector<int32_t> west = {ArriveIn("west"), ArriveIn("west")};
  Serve(2 * kLease);
  const std::vector<v1::PartitionOwner> before = Owners();
  for (const v1::PartitionOwner& owner : before) {
    const auto& other = std::ranges::count(east, owner.broker_id()) > 0 ? west : east;
    EXPECT_THAT(owner.standby_name(), testing::AnyOf(Name(other[0]), Name(other[1])));
    EXPECT_TRUE(owner.is_standby_prepared());
  }
  FailOver();
  Serve(seconds(1));
  for (int32_t index = 0; index < kShards; ++index) {
    EXPECT_EQ(Owners()[index].standby_name(), before[index].standby_name());
  }
  Kill(east[0]);
  for (int32_t index = 0; index < kShards; ++index) {
    const bool is_orphan = before[index].broker_id() == east[0];
    EXPECT_EQ(Owners()[index].name(),
              is_orphan ? before[index].standby_name() : before[index].name());
  }
  Serve(seconds(1));
  EXPECT_TRUE(std::ranges::all_of(Owners(), &v1::PartitionOwner::is_standby_prepared));
  Set(kStandby, "false");
  EXPECT_EQ(Sync(east[1]).standby_size(), 0);
}

TEST_F(PlacementRulesTest, AWitnessCheckEndsNoLease) {
  v1::ClaimPartitionsRequest check = ExitOf(nodes[first]);
  check.mutable_options()->set_validate_only(true);
  EXPECT_FALSE(Placement().nodes(0).has_witness());
  EXPECT_TRUE(Do(check)->is_ok());
  EXPECT_TRUE(Placement().nodes(0).has_witness());
  EXPECT_EQ(Sync(first).revoked_tokens_size(), 0);
  check.set_has_exited(false);
  EXPECT_EQ(Do(check)->reason(), ErrorReason::INVALID_REQUEST);
}

TEST_F(PlacementRulesTest, ANodeWhosePartitionsLookIdleGetsAtMostTwiceItsShare) {
  Set(kLevellingByLoad, "true");
  Set(kMovesPerHour, "3600");
  nodes[first].set_capacity(2);
  const int32_t unreachable = ArriveIn("", 0.5);
  for (int round = 0; round < 30; ++round) {
    const std::vector<v1::PartitionOwner> owners = Owners();
    for (int32_t index = 0; index < kShards; ++index) {
      rates[index] = owners[index].broker_id() == unreachable ? 0 : 100;
    }
    Serve(seconds(10));
    EXPECT_LE(Held(unreachable), 2);
  }
  EXPECT_EQ(Held(unreachable), 2);
}

TEST_F(PlacementRulesTest, StandbysAreLevelledWhenANodeJoins) {
  Set(kStandby, "true");
  Progress(first).set_accepts_standbys(true);
  const int32_t second = ArriveIn("");
  Serve(kLease);
  const int32_t third = ArriveIn("");
  Serve(kLease);
  EXPECT_THAT((std::array{StandbyCount(first), StandbyCount(second), StandbyCount(third)}),
              testing::Each(2));
}

TEST_F(PlacementRulesTest, FailedStandbysDoNotProveANodeThatOpensNothing) {
  Set(kStandby, "true");
  Progress(first).set_accepts_standbys(true);
  const int32_t second = ArriveIn("");
  Serve(kLease);
  for (const int32_t id : {first, second}) {
    *Progress(id).mutable_declined() = Sync(id).standby();
    Sync(id);
    Progress(id).clear_declined();
  }
  Serve(kLease);
  EXPECT_FALSE(Sync(ArriveIn("")).is_proven());
}

TEST_F(PlacementRulesTest, ASpareNodeThatHasFailedOnceBecomesAStandbyAgain) {
  Set(kStandby, "true");
  for (int count = 1; count < kShards; ++count) {
    Progress(ArriveIn("")).set_accepts_standbys(false);
  }
  Serve(kLease);
  const int32_t spare = ArriveIn("");
  Serve(kLease);
  ASSERT_EQ(StandbyCount(spare), kShards);
  *Progress(spare).mutable_declined() = Sync(spare).standby();
  ASSERT_TRUE(Sync(spare).is_failing());
  Progress(spare).clear_declined();
  EXPECT_EQ(StandbyCount(spare), 0);
  Serve(seconds(120));
  EXPECT_EQ(Held(spare), 0);
  EXPECT_EQ(StandbyCount(spare), kShards);
}

TEST_F(PlacementRulesTest, ANodeOfAnEarlierReleaseIsNoStandby) {
  Set(kStandby, "true");
  const int32_t second = ArriveIn("");
  Serve(seconds(295));
  EXPECT_EQ(StandbyCount(second), 3);
  EXPECT_EQ(StandbyCount(first), 0);
  EXPECT_FALSE(Problems().services(0).has_without_standby());
  Serve(seconds(10));
  EXPECT_EQ(Problems().services(0).without_standby().count(), 3);
}

TEST_F(PlacementRulesTest, AStandbyIsReplacedIfItDeclinesOrAnotherRackAppears) {
  Set(kStandby, "true");
  Kill(first);
  const std::vector<int32_t> east = {ArriveIn("east"), ArriveIn("east"), ArriveIn("east")};
  Serve(2 * kLease);
  ASSERT_EQ(StandbyCount(east[0]), 2);
  *Progress(east[0]).mutable_declined() = Sync(east[0]).standby();
  Sync(east[0]);
  Progress(east[0]).clear_declined();
  EXPECT_EQ(StandbyCount(east[1]) + StandbyCount(east[2]), kShards);

  Set(kLevellingDelay, "20000");
  const int32_t west = ArriveIn("west");
  Serve(seconds(15));
  EXPECT_EQ(StandbyCount(west), 0);
  Serve(seconds(10));
  EXPECT_EQ(StandbyCount(west), 3) << "twice its share";
}

}  // namespace
}  // namespace kvorum::controller
