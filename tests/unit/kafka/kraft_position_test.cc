// The guard against serving a snapshot to a broker that knows more of KRaft's log.
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include "server/kafka/front/fetch_server.h"
#include "server/metadata/restored_image.h"
#include "tests/unit/kafka/front_fixture.h"

namespace kvorum::kafka {
namespace {

// The imported log ends at offset 100 of epoch 3, and broker 7 has read it up to offset 105.
class KraftPositionTest : public FrontFixture {
 protected:
  enum class Result { kRefused, kRedirected, kHeld, kGetsSnapshot };

  void TakeOver(bool is_rolling) {
    auto cluster = std::make_shared<v1::KafkaClusterRecord>(*committed->kafka().cluster);
    cluster->set_offset(1'000);
    cluster->set_epoch(0);
    cluster->set_kraft_end_offset(100);
    cluster->set_kraft_last_epoch(3);
    if (is_rolling) {
      cluster->add_kraft_voters()->set_node_id(9003);
    }
    state_.config = {.cluster_id = "c", .generation = kGeneration, .node_id = NodeId(9001)};
    state_.image = ImageSummary(*committed);
    state_.image.kafka.cluster = cluster;
    state_.leader = {NodeId(9001), kEpoch, End().offset, "", "host", 9093};
  }

  FetchRequest Request(std::optional<int64_t> high_watermark, int32_t last_epoch,
                       int64_t offset) const {
    FetchRequest request{.cluster_id = "c", .replica = FetchRequest::Replica{.id = replica_id_}};
    request.topics = {{Uuid({0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}),
                       {{.current_leader_epoch = kEpoch.value(),
                         .fetch_offset = offset,
                         .last_fetched_epoch = last_epoch,
                         .high_watermark = high_watermark}}}};
    return request;
  }

  // Sends a Fetch, calls `change` while the server holds it, and expects a refusal.
  void RefuseAfter(FetchRequest request, const std::function<void()>& change) {
    request.max_wait_ms = 500;
    std::optional<int16_t> error;
    server_.Fetch(1, request, {}, [&error](const FetchResponse& sent) { error = sent.error_code; });
    ASSERT_FALSE(error.has_value());
    change();
    now.now += std::chrono::seconds(1);
    server_.Poll();
    EXPECT_NE(error.value_or(0), 0);
  }

  void EditCluster(const std::function<void(v1::KafkaClusterRecord&)>& edit) {
    auto cluster = std::make_shared<v1::KafkaClusterRecord>(*state_.image.kafka.cluster);
    edit(*cluster);
    state_.image.kafka.cluster = cluster;
  }

  Result FetchWith(std::optional<int64_t> high_watermark, int32_t last_epoch = 3,
                   int64_t offset = 105) {
    FetchResponse response;
    server_.Fetch(1, Request(high_watermark, last_epoch, offset), {},
                  [&response](FetchResponse sent) { response = std::move(sent); });
    if (response.error_code != 0) {
      return Result::kRefused;
    }
    if (response.topics.at(0).partitions.at(0).error_code != 0) {
      return Result::kRedirected;
    }
    return around.tasks.empty() ? Result::kHeld : Result::kGetsSnapshot;
  }

  int32_t replica_id_ = 7;
  ClusterState state_;
  BrokerGate gate_{state_, around};
  FetchServer server_{state_, around, around, gate_};
};

TEST_F(KraftPositionTest, UncommittedRecordsOfTheLastKraftLeaderAreHarmless) {
  TakeOver(/*is_rolling=*/true);
  EXPECT_EQ(FetchWith(100), Result::kRedirected);
  EXPECT_EQ(FetchWith(100), Result::kGetsSnapshot);
}

TEST_F(KraftPositionTest, CommittedOrUnknownRecordsAreRefusedBeforeAnyRedirect) {
  TakeOver(/*is_rolling=*/true);
  EXPECT_EQ(FetchWith(101), Result::kRefused);
  EXPECT_EQ(FetchWith(-1, 3, 101 + kMaxUncommittedTail), Result::kRefused);
  EXPECT_EQ(FetchWith(std::nullopt, 3 + kEpochsSkipped), Result::kRefused);
}

TEST_F(KraftPositionTest, NoMemberTellsAKraftControllerTheEpoch) {
  TakeOver(/*is_rolling=*/true);
  replica_id_ = 9003;
  for (const int32_t leader : {9001, 9002}) {
    state_.leader.leader_id = NodeId(leader);
    EXPECT_EQ(FetchWith(100, 3, 100), Result::kRefused);
  }
}

TEST_F(KraftPositionTest, TheLastKraftControllerIsNotReportedAsARefusedBroker) {
  TakeOver(/*is_rolling=*/true);
  for (const int32_t id : {9003, 7}) {
    replica_id_ = id;
    EXPECT_EQ(FetchWith(101), Result::kRefused);
    EXPECT_EQ(around.refused.contains(id), id == 7);
  }
}

TEST_F(KraftPositionTest, HeldFetchOfAKraftControllerIsNotReportedWhenItsSuccessorStarts) {
  TakeOver(/*is_rolling=*/true);
  EditCluster([](auto& cluster) { cluster.set_offset(1); });
  replica_id_ = 9003;
  const int64_t end = End().offset.value();
  RefuseAfter(Request(end, kEpoch.value(), end), [this] {
    auto quorum = std::make_shared<v1::KafkaQuorumRecord>(*state_.image.kafka.quorum);
    quorum->add_voters()->set_node_id(9003);
    state_.image.kafka.quorum = quorum;
  });
  EXPECT_TRUE(around.refused.empty());
  // A process that still fetches with this id is a misconfigured broker.
  EXPECT_EQ(FetchWith(end, kEpoch.value(), end), Result::kRefused);
  EXPECT_TRUE(around.refused.contains(9003));
}

TEST_F(KraftPositionTest, HeldFetchOfAKraftControllerIsNotReportedWhenItsVoterIsRemoved) {
  TakeOver(/*is_rolling=*/true);
  replica_id_ = 9003;
  RefuseAfter(Request(101, 3, 105),
              [this] { EditCluster([](auto& cluster) { cluster.clear_kraft_voters(); }); });
  EXPECT_TRUE(around.refused.empty());
}

TEST_F(KraftPositionTest, StartingBrokerWithAShortTailIsServed) {
  TakeOver(/*is_rolling=*/true);
  EXPECT_EQ(FetchWith(-1), Result::kRedirected);
  EXPECT_EQ(FetchWith(-1), Result::kGetsSnapshot);
}

TEST_F(KraftPositionTest, FollowerClosesAConnectionThatIgnoresRedirects) {
  around.allows_close = true;
  SetLeader(9002);
  int redirects = 0;
  for (; around.closed.empty() && redirects < 100; ++redirects) {
    Fetch(1);
  }
  EXPECT_EQ(redirects, 11);
}

TEST_F(KraftPositionTest, OldBrokerGetsItsSnapshotAfterAHeartbeat) {
  TakeOver(/*is_rolling=*/true);
  EXPECT_EQ(FetchWith(std::nullopt), Result::kRedirected);
  server_.OnHeartbeat(BrokerId(8), Offset(90));
  EXPECT_EQ(FetchWith(std::nullopt), Result::kHeld);
  server_.OnHeartbeat(BrokerId(7), Offset(100));
  EXPECT_EQ(FetchWith(std::nullopt), Result::kGetsSnapshot);
}

TEST_F(KraftPositionTest, OldBrokerThatHasAppliedMoreIsRefused) {
  TakeOver(/*is_rolling=*/true);
  EXPECT_EQ(FetchWith(std::nullopt), Result::kRedirected);
  server_.OnHeartbeat(BrokerId(7), Offset(101));
  EXPECT_EQ(FetchWith(std::nullopt), Result::kRefused);
}

TEST_F(KraftPositionTest, ImportOfStoppedControllersRefusesEveryLaterPosition) {
  TakeOver(/*is_rolling=*/false);
  EXPECT_EQ(FetchWith(100), Result::kRefused);
}

}  // namespace
}  // namespace kvorum::kafka
