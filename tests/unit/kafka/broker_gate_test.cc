// A refused broker changes nothing, metadata rule C18.
#include "server/kafka/front/broker_gate.h"

#include <gmock/gmock.h>

#include "tests/unit/kafka/front_fixture.h"

namespace kvorum::kafka {
namespace {

class BrokerGateTest : public FrontFixture {
 protected:
  void AskForProducerIds() { Ask(11, AllocateProducerIdsRequest{1, EpochOf(1)}); }
  void CreateTopicAs(const std::string& client_id) {
    CreateTopicsRequest request;
    request.topics.push_back({.name = "t", .partition_count = 1, .replication_factor = 1});
    Ask(kClient, request, client_id);
  }
  void ExpectNotControllerAfterTheWait(ConnectionId connection) {
    const OffsetAndEpoch end = End();
    EXPECT_TRUE(around.waiting.contains(connection));
    Pass(BrokerGate::kMaxWait);
    EXPECT_THAT(around.sent.at(connection).ToString(), ::testing::HasSubstr(std::string{0, 41}));
    EXPECT_EQ(End(), end);
  }
};

TEST_F(BrokerGateTest, AWriteContinuesAsSoonAsTheLogIsAccepted) {
  AskForProducerIds();
  EXPECT_EQ(committed->producer_ids().next_producer_id(), 0);
  Ask(1, FetchAt(1, {Offset(0), Epoch(0)}));
  Settle();
  EXPECT_FALSE(around.waiting.contains(11));
  EXPECT_GT(committed->producer_ids().next_producer_id(), 0);
}

TEST_F(BrokerGateTest, EveryWriteOfARefusedBrokerFails) {
  Ask(1, FetchAt(1, {End().offset + 3, kEpoch}));
  AskForProducerIds();
  ExpectNotControllerAfterTheWait(11);
  Ask(11, AlterPartitionRequest{.broker_id = 1, .broker_epoch = EpochOf(1)});
  ExpectNotControllerAfterTheWait(11);
  Ask(11, AssignReplicasToDirsRequest{.broker_id = 1, .broker_epoch = EpochOf(1)});
  ExpectNotControllerAfterTheWait(11);
  Ask(11, EnvelopeRequest(), "1");
  ExpectNotControllerAfterTheWait(11);
  CreateTopicAs("1");
  ExpectNotControllerAfterTheWait(kClient);
}

TEST_F(BrokerGateTest, AnUnregisteredIdCountsOnlyOnceItHasFetched) {
  Ask(1, FetchAt(7, {End().offset + 3, kEpoch}));
  CreateTopicAs("7");
  ExpectNotControllerAfterTheWait(kClient);
  CreateTopicAs("8");
  EXPECT_EQ(committed->topics().by_id.size(), 1U);
}

TEST_F(BrokerGateTest, AWaitEndsWithTheLeadership) {
  AskForProducerIds();
  SetLeader(9002);
  EXPECT_FALSE(around.waiting.contains(11));
}

}  // namespace
}  // namespace kvorum::kafka
