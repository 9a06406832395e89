#include "server/kafka/front/head_start.h"

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "tests/unit/kafka/front_fixture.h"

namespace kvorum::kafka {
namespace {

class HeadStartTest : public FrontFixture {
 protected:
  using Ids = std::set<ConnectionId>;
  static constexpr Duration kTick = std::chrono::milliseconds(1);

  void Create(const std::string& name, const std::vector<std::vector<int32_t>>& partitions) {
    CreateTopicsRequest request;
    request.topics = {{.name = name, .partition_count = -1, .replication_factor = -1}};
    auto& assignments = request.topics[0].assignments;
    for (const std::vector<int32_t>& replicas : partitions) {
      assignments.push_back({static_cast<int32_t>(assignments.size()), replicas});
    }
    Ask(kClient, request);
    Pass(VisibilityWaits::kMaxWait);
    ASSERT_NE(committed->topics().Find(name), nullptr);
  }
  void Fence(int32_t id) {
    v1::HeartbeatRequest request = Heartbeat(id, EpochOf(id), End().offset);
    request.set_want_fence(true);
    Report(request);
  }
  // Parks a Fetch of every broker that has none, and then commits a change.
  void Publish(const std::function<void()>& change, int32_t max_wait_ms = 500) {
    for (const int32_t id : {1, 2, 3}) {
      FetchRequest request = FetchAt(id, End());
      request.max_wait_ms = max_wait_ms;
      // The first two responses can be a redirect and the high watermark.
      for (int i = 0; i < 3 && !Waiting().contains(id); ++i) {
        Ask(id, request);
      }
    }
    ASSERT_EQ(Waiting(), (Ids{1, 2, 3}));
    const Offset from = End().offset;
    change();
    CommitAll();
    ASSERT_GT(End().offset, from);
    const auto updates = UpdatesFrom(from);
    std::vector<Fact> facts(updates.begin(), updates.end());
    facts.emplace_back(ImageSummary(*committed));
    front->OnFacts(facts);
    Settle();
  }
  const Ids& Waiting() const { return around.waiting; }
};

TEST_F(HeadStartTest, AFollowerGetsAFailoverAfterItsNewLeader) {
  Create("t", {{1, 2, 3}});
  Publish([this] { Fence(1); }, /*max_wait_ms=*/1);
  EXPECT_EQ(Waiting(), Ids{3});
  Pass(HeadStart::kLength - kTick);
  EXPECT_EQ(Waiting(), Ids{3});
  Pass(kTick);
  EXPECT_EQ(Waiting(), Ids{});
  EXPECT_EQ(around.sent.at(3).ToString(), around.sent.at(2).ToString());
}

TEST_F(HeadStartTest, OtherCommitsNeitherEndNorExtendIt) {
  Create("t", {{1, 2, 3}});
  Publish([this] { Fence(1); });
  Pass(HeadStart::kLength - kTick);
  Publish([this] { Submit(Put("k")); });
  EXPECT_EQ(Waiting(), Ids{3});
  Pass(kTick);
  EXPECT_EQ(Waiting(), Ids{});
}

TEST_F(HeadStartTest, ANewLeaderIsNotDelayedAsAFollowerOfAnotherPartition) {
  Create("t", {{1, 2, 3}, {1, 3, 2}});
  Publish([this] { Fence(1); });
  EXPECT_EQ(Waiting(), Ids{});
}

TEST_F(HeadStartTest, AnotherElectionEndsIt) {
  Create("t", {{1, 2, 3}});
  Publish([this] { Fence(1); });
  ASSERT_EQ(Waiting(), Ids{3});
  Publish([this] { Fence(2); });
  EXPECT_EQ(Waiting(), Ids{});
}

TEST_F(HeadStartTest, APreferredElectionDoesNotDelayTheFormerLeader) {
  Create("t", {{1, 2, 3}});
  AlterPartitionReassignmentsRequest reorder;
  reorder.topics = {{"t", {{0, std::vector<int32_t>{2, 1, 3}}}}};
  Ask(kClient, reorder);
  v1::ElectLeadersRequest elect;
  elect.set_election_type(v1::ELECTION_TYPE_PREFERRED);
  elect.add_topics()->mutable_topic()->set_name("t");
  Publish([&] { Submit(elect); });
  ASSERT_EQ(committed->topics().LoadOf(BrokerId(2)).leaders, 1);
  EXPECT_EQ(Waiting(), Ids{});
}

TEST_F(HeadStartTest, APauseSeparatesTwoHeadStarts) {
  const auto fail_over = [this](const std::string& topic) {
    Create(topic, {{1, 2, 3}});
    Publish([this] { Fence(1); });
    Ids delayed = Waiting();
    Pass(HeadStart::kLength);
    Beat(1, EpochOf(1), End().offset);
    Settle();
    return delayed;
  };
  EXPECT_EQ(fail_over("a"), Ids{3});
  EXPECT_EQ(fail_over("b"), Ids{});
  Pass(HeadStart::kPause);
  EXPECT_EQ(fail_over("c"), Ids{3});
}

TEST_F(HeadStartTest, ALargeCommitGetsNone) {
  Create("t", std::vector<std::vector<int32_t>>(1'000, {1, 2, 3}));
  Publish([this] { Fence(1); });
  EXPECT_EQ(Waiting(), Ids{});
}

}  // namespace
}  // namespace kvorum::kafka
