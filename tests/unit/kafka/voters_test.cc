// The voters of a Kafka cluster, metadata rule C6.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/kafka/kafka_requests.h"
#include "tests/unit/node/test_cluster.h"

namespace kvorum {
namespace {

class KafkaVotersTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.base_config.controller.bootstrap_metadata_level = kMaxMetadataLevel;
    cluster_.base_config.kafka_endpoint = {"kafka", 9093};
    cluster_.StartAll();
    leader_ = cluster_.Elect();
    const CommandAnswer enabled = cluster_.Submit(leader_, EnableKafka());
    cluster_.Settle();
    ASSERT_TRUE(enabled->is_ok()) << enabled->status();
  }

  absl::Status AddJoiner() {
    const int32_t id = cluster_.StartJoiner();
    cluster_.RunUntil(
        [&] { return cluster_.at(id).node().committed_image()->kafka().is_enabled(); });
    v1::AddVoterRequest request;
    request.mutable_voter()->set_node_id(id);
    request.mutable_voter()->set_directory_id(TestVoter(id).key.directory_id.ToString());
    request.mutable_voter()->mutable_controller_endpoint()->set_host(TestVoter(id).address.host);
    request.mutable_voter()->mutable_controller_endpoint()->set_port(TestVoter(id).address.port);
    const auto answer = cluster_.ChangeQuorum(leader_, request);
    cluster_.RunUntil([&] { return !answer->is_waiting(); });
    return answer->status();
  }
  const KafkaImage& kafka() { return cluster_.at(leader_).node().committed_image()->kafka(); }

  TestCluster cluster_{3};
  int32_t leader_ = 0;
};

TEST_F(KafkaVotersTest, BrokersAreToldOfANewVoter) {
  EXPECT_EQ(kafka().quorum->voters_size(), 3);
  ASSERT_TRUE(AddJoiner().ok());
  cluster_.RunUntil([&] { return kafka().FindVoter(4) != nullptr; });
}

TEST_F(KafkaVotersTest, ANewVoterNeedsAKafkaListener) {
  cluster_.base_config.kafka_endpoint.reset();
  EXPECT_THAT(MessageOf(AddJoiner()), ::testing::HasSubstr("node 4 has no Kafka listener"));
}

TEST_F(KafkaVotersTest, ANewVoterCannotHaveABrokersId) {
  v1::RegisterBrokerRequest broker;
  broker.set_broker_id(4);
  broker.set_incarnation_id(std::string(16, 'i'));
  v1::Endpoint& endpoint = *broker.add_endpoints();
  endpoint.set_name("PLAINTEXT");
  endpoint.set_host("broker");
  endpoint.set_port(9092);
  cluster_.Submit(leader_, AsKafkaBroker(broker));
  EXPECT_THAT(MessageOf(AddJoiner()), ::testing::HasSubstr("a broker has the id 4"));
}

TEST_F(KafkaVotersTest, ALeaderWithoutAKafkaListenerHandsOver) {
  const int32_t plain = leader_ % 3 + 1;
  cluster_.Kill(plain);
  cluster_.base_config.kafka_endpoint.reset();
  cluster_.Start(plain);
  ASSERT_EQ(cluster_.Elect(), leader_);
  v1::TransferLeadershipRequest transfer;
  transfer.set_node_id(plain);
  cluster_.ChangeQuorum(leader_, transfer);
  cluster_.RunUntil([&] { return cluster_.at(plain).node().active_controller().is_active(); });
  cluster_.RunUntil([&] { return !cluster_.at(plain).node().core().is_leader(); });
  EXPECT_NE(cluster_.Elect(), plain);
}

}  // namespace
}  // namespace kvorum
