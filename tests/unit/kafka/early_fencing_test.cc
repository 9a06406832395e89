#include "server/controller/early_fencing.h"

#include <gtest/gtest.h>

#include <chrono>
#include <vector>

#include "tests/unit/kafka/front_fixture.h"

namespace kvorum::kafka {
namespace {

using controller::EarlyFencing;

// Broker N sends its heartbeats on connection 10 + N.
class EarlyFencingTest : public FrontFixture {
 protected:
  using Ids = std::vector<int32_t>;

  void SendHeartbeat(int32_t id) {
    Ask(static_cast<ConnectionId>(10 + id),
        BrokerHeartbeatRequest{.broker_id = id,
                               .broker_epoch = EpochOf(id),
                               .current_metadata_offset = End().offset.value() - 1});
  }
  void Contact() {
    for (const int32_t id : {1, 2, 3}) {
      Fetch(id);
      SendHeartbeat(id);
    }
  }
  // Only the heartbeat's connection reports its end, because a Fetch waits on the other one.
  void Disconnect(int32_t id, PortState port = PortState::kRefused) {
    const auto connection = static_cast<ConnectionId>(id);
    around.ports[id] = port;
    around.hung_up.insert(connection);
    front->OnClosed(10 + connection);
  }
  void Kill(int32_t id) {
    Disconnect(id);
    Pass(EarlyFencing::kSettleTime);
  }
  void Reconnect(int32_t id) {
    front->OnConnected(static_cast<ConnectionId>(10 + id));
    SendHeartbeat(id);
  }
  // For 20 seconds, these brokers do not fetch, and report an outdated offset.
  void Stall(const std::set<int32_t>& stalled) {
    const int64_t offset = End().offset.value() - 1;
    v1::PutEntryRequest put;
    put.set_key("k");
    Submit(put);
    for (int second = 0; second < 20; ++second) {
      for (const int32_t id : {1, 2, 3}) {
        if (stalled.contains(id)) {
          Ask(static_cast<ConnectionId>(10 + id),
              BrokerHeartbeatRequest{
                  .broker_id = id, .broker_epoch = EpochOf(id), .current_metadata_offset = offset});
        } else {
          Fetch(id);
          SendHeartbeat(id);
        }
      }
      Pass(std::chrono::seconds(1));
      controller().HandleTimer(now);
    }
  }
  bool MayRegisterAgain(int32_t id) {
    const controller::CommandHeard heard = Submit(AsKafkaBroker(Registration(id, 'b')));
    Settle();
    return heard->is_ok();
  }
  void CreateTopicWithOneInSyncReplica(const std::string& allows_unclean) {
    v1::CreateTopicsRequest create;
    v1::NewTopic& topic = *create.add_topics();
    topic.set_name("t");
    v1::ReplicaAssignment& assignment = *topic.add_assignments();
    assignment.add_replicas(1);
    assignment.add_replicas(2);
    v1::TopicConfig& unclean = *topic.add_configs();
    unclean.set_name("unclean.leader.election.enable");
    unclean.set_value(allows_unclean);
    Submit(create);
    v1::HeartbeatRequest leave = Heartbeat(2, EpochOf(2), End().offset);
    leave.set_want_fence(true);
    Report(leave);
    Settle();
    Contact();  // broker 2 is unfenced, but not in sync
  }
};

TEST_F(EarlyFencingTest, FencesADeadBrokerAndAdmitsItsNextIncarnation) {
  Contact();
  EXPECT_FALSE(MayRegisterAgain(1));
  Kill(1);
  EXPECT_TRUE(IsFenced(1));
  EXPECT_EQ(around.fenced, Ids{1});
  EXPECT_TRUE(MayRegisterAgain(1));
}

TEST_F(EarlyFencingTest, ABrokerThatWasAliveIsUnfencedByItsNextHeartbeat) {
  Contact();
  Kill(1);
  ASSERT_TRUE(IsFenced(1));
  Reconnect(1);
  EXPECT_TRUE(committed->brokers().IsActive(BrokerId(1)));
}

TEST_F(EarlyFencingTest, NeedsARefusalIfOthersDisconnectToo) {
  Contact();
  Disconnect(1, PortState::kOpen);
  Disconnect(2, PortState::kUnknown);
  Pass(std::chrono::seconds(1));
  EXPECT_EQ(around.probes[1], 2);
  EXPECT_EQ(around.fenced, Ids{});
  EXPECT_EQ(around.spared, Ids{});
}

TEST_F(EarlyFencingTest, FencesADisconnectedBrokerWhoseAddressHasVanished) {
  Contact();
  Disconnect(1, PortState::kUnknown);
  Pass(std::chrono::milliseconds(600));
  EXPECT_FALSE(IsFenced(1));
  Pass(std::chrono::milliseconds(300));
  EXPECT_TRUE(IsFenced(1));
}

TEST_F(EarlyFencingTest, FencesASilentMachineButNotAPausedProcess) {
  Contact();
  around.silent_since[1] = now.now;
  Pass(std::chrono::milliseconds(1900));
  EXPECT_FALSE(IsFenced(1));
  Pass(std::chrono::milliseconds(300));
  EXPECT_TRUE(IsFenced(1));
  Pass(std::chrono::seconds(5));
  EXPECT_EQ(around.fenced, Ids{1});
  EXPECT_EQ(controller().expired_sessions(), 0);
}

TEST_F(EarlyFencingTest, SilenceDoesNotCountWhileMostBrokersAreSilent) {
  Contact();
  around.silent_since = {{1, now.now}, {2, now.now}};
  Pass(std::chrono::seconds(4));
  around.silent_since.erase(2);
  Pass(std::chrono::milliseconds(1900));
  EXPECT_EQ(around.fenced, Ids{});
  Pass(std::chrono::milliseconds(300));
  EXPECT_EQ(around.fenced, Ids{1});
}

TEST_F(EarlyFencingTest, SilenceDoesNotCountWhileTheControllerIsPaused) {
  Contact();
  around.silent_since[1] = now.now;
  now.now += std::chrono::seconds(3);
  Pass(std::chrono::milliseconds(1900));
  EXPECT_EQ(around.fenced, Ids{});
}

TEST_F(EarlyFencingTest, ASilentMachineNeverCausesAnUncleanElection) {
  CreateTopicWithOneInSyncReplica("true");
  around.silent_since[1] = now.now;
  Pass(std::chrono::seconds(3));
  EXPECT_EQ(around.spared, Ids{1});
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(EarlyFencingTest, ABrokerThatCannotFetchStaysFencedUntilItCan) {
  Stall({1});
  EXPECT_TRUE(IsFenced(1));
  EXPECT_EQ(around.fenced, Ids{1});
  Contact();
  EXPECT_FALSE(IsFenced(1));
  EXPECT_FALSE(committed->brokers().IsStalled(BrokerId(1)));
}

TEST_F(EarlyFencingTest, TheLastInSyncReplicaIsNotFencedForNotFetching) {
  CreateTopicWithOneInSyncReplica("false");
  Stall({1});
  EXPECT_FALSE(IsFenced(1));
  EXPECT_FALSE(around.spared.empty());
}

TEST_F(EarlyFencingTest, IfMostBrokersCannotFetchTheyOnlyGetNoNewLeaderships) {
  Stall({1, 2});
  EXPECT_EQ(around.fenced, Ids{});
  v1::CreateTopicsRequest create;
  create.add_topics()->set_name("t");
  create.mutable_topics(0)->set_partition_count(3);
  Submit(create);
  v1::ElectLeadersRequest elect;
  elect.set_election_type(v1::ELECTION_TYPE_PREFERRED);
  elect.add_topics()->mutable_topic()->set_name("t");
  Submit(elect);
  Settle();
  EXPECT_EQ(committed->topics().LoadOf(BrokerId(3)).leaders, 3);
}

TEST_F(EarlyFencingTest, AnOpenPortExtendsTheFirstSessionUnderALeaderThatHasJustStarted) {
  StartFront(&around, /*followed_for=*/std::chrono::seconds(59));
  Pass(std::chrono::seconds(5));
  EXPECT_EQ(around.alive.size(), 3U);
}

TEST_F(EarlyFencingTest, AnOpenPortExtendsTheFirstSessionOnlyWhileAControllerMayHang) {
  StartFront(&around, /*followed_for=*/std::chrono::seconds(61));
  v1::ReplicaStatus& absent = *around.quorum.add_voters();
  absent.set_node_id(9001);
  absent.set_last_heard_age_ms(-1);
  const auto port = static_cast<int>(committed->kafka().FindVoter(9001)->port());
  around.ports[port] = PortState::kRefused;
  Pass(std::chrono::seconds(5));
  EXPECT_TRUE(around.alive.empty());
  around.ports[port] = PortState::kUnknown;
  Pass(std::chrono::seconds(2));
  EXPECT_EQ(around.alive.size(), 3U);
}

TEST_F(EarlyFencingTest, ARefusalOutweighsAnOpenPortUnlessItIsOfALoopbackListener) {
  for (const auto& [id, host] : {std::pair(4, "internal"), std::pair(5, "localhost")}) {
    v1::RegisterBrokerRequest request = AsKafkaBroker(Registration(id));
    request.mutable_endpoints(0)->set_host("load-balancer");
    v1::Endpoint& refusing = *request.add_endpoints();
    refusing.set_name("SECOND");
    refusing.set_host(host);
    refusing.set_port(77);
    Submit(request);
    CommitAll();
    Beat(id, EpochOf(id), End().offset);
  }
  around.ports[77] = PortState::kRefused;
  StartFront(&around);
  Pass(std::chrono::seconds(5));
  EXPECT_EQ(around.alive, (std::set<int32_t>{1, 2, 3, 5}));
}

TEST_F(EarlyFencingTest, NeedsAllConnectionsClosed) {
  Contact();
  Disconnect(1);
  around.hung_up.clear();
  Pass(std::chrono::seconds(1));
  EXPECT_FALSE(IsFenced(1));
  front->OnClosed(1);
  Pass(EarlyFencing::kSettleTime);
  EXPECT_TRUE(IsFenced(1));
}

TEST_F(EarlyFencingTest, SparesABrokerThatReconnectsDuringTheProbe) {
  Contact();
  Disconnect(1);
  Advance(EarlyFencing::kSettleTime);
  front->OnTimer();
  ASSERT_EQ(around.probes[1], 2);
  Reconnect(1);
  EXPECT_EQ(around.fenced, Ids{});
}

TEST_F(EarlyFencingTest, IgnoresAPortThatItHasNeverReachedAndProbesItRarely) {
  around.ports[1] = PortState::kRefused;
  for (int second = 0; second < 120; ++second) {
    Contact();
    Pass(std::chrono::seconds(1));
  }
  EXPECT_EQ(around.probes[1], 9);
  Kill(1);
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(EarlyFencingTest, FindsAPortThatOpensLate) {
  around.ports[1] = PortState::kRefused;
  Contact();
  around.ports[1] = PortState::kOpen;
  Pass(EarlyFencing::kFirstSurveyRetry);
  Contact();
  Kill(1);
  EXPECT_TRUE(IsFenced(1));
}

TEST_F(EarlyFencingTest, ForgetsAPortThatAFirewallHasClosed) {
  Contact();
  around.ports[1] = PortState::kRefused;
  Pass(EarlyFencing::kSurveyInterval);
  Contact();
  Kill(1);
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(EarlyFencingTest, AStuckProbeIsNotRepeated) {
  around.are_probes_stuck = true;
  Contact();
  Pass(EarlyFencing::kSurveyInterval);
  Contact();
  Kill(1);
  EXPECT_EQ(around.probes[1], 1);
}

TEST_F(EarlyFencingTest, FencesNoneOfSeveralThatDisconnectTogether) {
  Contact();
  for (const int32_t id : {1, 2, 3}) {
    Disconnect(id);
    Pass(std::chrono::milliseconds(5));
  }
  Pass(std::chrono::seconds(1));
  EXPECT_EQ(around.fenced, Ids{});
  EXPECT_EQ(around.spared, (Ids{1, 2, 3}));
}

TEST_F(EarlyFencingTest, FencesOneBrokerInEachSessionTimeout) {
  Contact();
  Kill(1);
  Pass(std::chrono::seconds(8));
  Kill(2);
  EXPECT_EQ(around.spared, Ids{2});
  Reconnect(2);
  Pass(std::chrono::seconds(1));
  Kill(3);
  EXPECT_EQ(around.fenced, (Ids{1, 3}));
}

TEST_F(EarlyFencingTest, ANewIncarnationReplacesASparedBrokerUnlessThatHasReturned) {
  Contact();
  Disconnect(1);
  Kill(2);
  Reconnect(2);
  for (const int32_t id : {1, 2}) {
    Ask(kClient,
        BrokerRegistrationRequest{.broker_id = id,
                                  .cluster_id = "c",
                                  .incarnation_id = *Uuid::FromBytes(std::string(16, 'b'))});
  }
  EXPECT_TRUE(MayRegisterAgain(1));
  EXPECT_FALSE(MayRegisterAgain(2));
}

TEST_F(EarlyFencingTest, ADuplicateIdDoesNotReplaceASparedBrokerThatFetchesAgain) {
  Contact();
  Disconnect(1);
  Kill(2);
  around.hung_up.clear();
  Ask(kClient, BrokerRegistrationRequest{.broker_id = 2,
                                         .cluster_id = "c",
                                         .incarnation_id = *Uuid::FromBytes(std::string(16, 'b'))});
  EXPECT_FALSE(IsFenced(2));
}

TEST_F(EarlyFencingTest, ABrokerThatShutsDownGracefullyDoesNotCount) {
  Contact();
  v1::HeartbeatRequest leave = Heartbeat(1, EpochOf(1), End().offset);
  leave.set_want_shutdown(true);
  Report(leave);
  Settle();
  Disconnect(1);
  Kill(2);
  EXPECT_EQ(around.fenced, Ids{2});
}

TEST_F(EarlyFencingTest, ANewLeadershipStartsWithoutEvidence) {
  Contact();
  Disconnect(1);
  SetLeader(9002);
  SetLeader(9001);
  Pass(std::chrono::seconds(1));
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(EarlyFencingTest, NeverCausesAnUncleanElection) {
  CreateTopicWithOneInSyncReplica("true");
  Kill(1);
  EXPECT_FALSE(IsFenced(1));
  EXPECT_EQ(around.spared, Ids{1});
}

TEST_F(EarlyFencingTest, ASparedBrokerDoesNotUseUpTheRateLimit) {
  CreateTopicWithOneInSyncReplica("true");
  Kill(1);
  Reconnect(1);
  Kill(3);
  EXPECT_EQ(around.fenced, Ids{3});
}

TEST_F(EarlyFencingTest, FencesTheLastInSyncReplicaIfElectionsAreClean) {
  CreateTopicWithOneInSyncReplica("false");
  Kill(1);
  EXPECT_TRUE(IsFenced(1));
}

TEST_F(EarlyFencingTest, ProbesNothingIfItIsOff) {
  StartFront(nullptr);
  Contact();
  Kill(1);
  EXPECT_FALSE(IsFenced(1));
  EXPECT_TRUE(around.probes.empty());
}

}  // namespace
}  // namespace kvorum::kafka
