// Tests when a node counts as stale or superseded, and which requests it then still serves.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/unit/node/test_cluster.h"

namespace kvorum {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kTimeout = seconds(3);  // with the default settings
constexpr int64_t kDiskBytes = 10'000'000;

class FreshnessTest : public testing::Test {
 protected:
  void Start() {
    cluster.StartAll();
    leader = cluster.Elect();
    follower = leader % 3 + 1;
    third = follower % 3 + 1;
    Put();
  }
  void Put() {
    const CommandAnswer answer = cluster.Submit(leader, PutRequest("key", std::to_string(++puts)));
    cluster.RunUntil([&] { return answer->is_ok(); });
  }
  bool IsStale(int32_t id) { return cluster.at(id).freshness.is_stale(cluster.now.now); }
  void CutOff(int32_t id) {
    cluster.hold = [id](int32_t from, const raft::SendRequest& request) {
      return from == id || request.to.key.node_id == NodeId(id);
    };
  }
  void Reconnect() {
    cluster.hold = nullptr;
    for (const auto& [from, request] : std::exchange(cluster.held, {})) {
      cluster.at(from).node().HandleSendFailure(cluster.now, request.to.key.node_id, request.id,
                                                raft::SendFailure::kOther);
    }
  }
  void SetFreeBytes(int32_t id, int64_t bytes) {
    cluster.at(id).storage().SetSpace(
        {.size_bytes = kDiskBytes, .free_bytes = bytes, .needed_bytes = 100'000});
  }
  // Fails if the lease of a running node expires at any moment, even between two timers.
  void ExpectAllCurrentFor(Duration length) {
    for (const TimePoint end = cluster.now.now + length; cluster.now.now < end;) {
      TimePoint earliest = kNever;
      for (int32_t id = 1; id <= cluster.size(); ++id) {
        if (cluster.is_up(id)) {
          earliest = std::min(earliest, cluster.at(id).freshness.stale_at);
        }
      }
      cluster.FireNextTimer();
      ASSERT_LT(cluster.now.now, earliest);
    }
  }
  // Restarts `id` as the only voter of a new log.
  void Replace(int32_t id, const std::string& cluster_id) {
    cluster.Kill(id);
    cluster.disk(id) = MemoryDisk(cluster_id);
    cluster.base_config.raft.cluster_id = cluster_id;
    cluster.base_config.raft.generation = kTestGeneration + 1;
    cluster.base_config.raft.bootstrap_voters = raft::VoterSet({TestVoter(id)});
    cluster.Start(id);
  }
  absl::Status ReadStale(int32_t id) {
    return cluster.Query(id, GetRequest("key", /*local=*/true))->status();
  }

  TestCluster cluster{3};
  int32_t leader = 0;
  int32_t follower = 0;
  int32_t third = 0;
  int puts = 0;
};

TEST_F(FreshnessTest, AnIdleClusterStaysCurrent) {
  Start();
  ExpectAllCurrentFor(seconds(20));
}

TEST_F(FreshnessTest, AnIdleSingleVoterStaysCurrent) {
  cluster.base_config.disk_space.check_interval = seconds(60);
  cluster.base_config.raft.bootstrap_voters = raft::VoterSet({TestVoter(1)});
  cluster.Start(1);
  cluster.Elect();
  ExpectAllCurrentFor(seconds(20));
}

TEST_F(FreshnessTest, AnElectionMakesNoNodeStale) {
  Start();
  cluster.RunFor(seconds(5));
  CutOff(leader);
  cluster.Kill(leader);
  ExpectAllCurrentFor(seconds(10));
  EXPECT_NE(cluster.Elect(), leader);
}

TEST_F(FreshnessTest, ACutOffFollowerIsStaleUntilItReturnsAndServesStaleReads) {
  Start();
  CutOff(follower);
  cluster.RunFor(kTimeout + cluster.base_config.raft.fetch_max_wait);
  EXPECT_TRUE(IsStale(follower));
  EXPECT_FALSE(IsStale(leader));
  EXPECT_FALSE(IsStale(third));
  EXPECT_TRUE(ReadStale(follower).ok());
  Reconnect();
  cluster.RunUntil([&] { return !IsStale(follower); });
}

TEST_F(FreshnessTest, ACutOffLeaderCountsFromItsLastContactWithAMajority) {
  Start();
  CutOff(leader);
  const TimePoint cut = cluster.now.now;
  cluster.RunFor(seconds(10));
  EXPECT_LE(cluster.at(leader).freshness.stale_at, cut + kTimeout);
}

TEST_F(FreshnessTest, AFollowerWithAFullDiskIsStaleOnceItMissesACommit) {
  cluster.base_config.disk_space.reserve_bytes = 1'000'000;
  Start();
  SetFreeBytes(follower, 0);
  ExpectAllCurrentFor(seconds(10));
  Put();
  cluster.RunFor(kTimeout + cluster.base_config.raft.fetch_max_wait);
  EXPECT_TRUE(cluster.at(follower).node().core().hears_leader());
  EXPECT_TRUE(IsStale(follower));
  SetFreeBytes(follower, kDiskBytes);
  cluster.RunUntil([&] { return !IsStale(follower); });
}

TEST_F(FreshnessTest, AFollowerWhoseDiskHangsIsStale) {
  Start();
  cluster.at(follower).disk_is_slow = true;
  Put();
  cluster.RunFor(kTimeout);
  EXPECT_TRUE(IsStale(follower));
}

TEST_F(FreshnessTest, AFollowerThatIsAlwaysSlightlyBehindStaysCurrent) {
  Start();
  FreshnessTracker tracker(cluster.base_config.raft, cluster.at(follower).node().core(),
                           cluster.now.now);
  raft::FetchResponse response;
  response.header.leader_epoch = cluster.at(follower).node().core().epoch();
  publish::Freshness freshness;
  TimePoint now = cluster.now.now;
  for (int64_t committed = 20; committed < 200; ++committed, now += milliseconds(100)) {
    response.high_watermark = Offset(committed);
    tracker.OnResponse(now, response);
    freshness = tracker.Update(now, Offset(committed - 20)).value_or(freshness);
    ASSERT_FALSE(freshness.is_stale(now + milliseconds(100))) << committed;
  }
}

TEST_F(FreshnessTest, ANodeIsUnconfirmedUntilItHasAppliedAKnownHighWatermark) {
  Start();
  const TimePoint now = cluster.now.now;
  FreshnessTracker tracker(cluster.base_config.raft, cluster.at(follower).node().core(), now);
  raft::FetchResponse response;
  response.header.leader_epoch = cluster.at(follower).node().core().epoch();
  response.high_watermark = Offset(0);
  tracker.OnResponse(now, response);
  const publish::Freshness started = tracker.Update(now, Offset(10)).value_or(publish::Freshness());
  EXPECT_FALSE(started.is_confirmed || started.is_stale(now));

  response.high_watermark = Offset(20);
  tracker.OnResponse(now, response);
  EXPECT_FALSE(tracker.Update(now, Offset(19)).value_or(started).is_confirmed);
  EXPECT_TRUE(tracker.Update(now, Offset(20)).value_or(started).is_confirmed);
  EXPECT_TRUE(cluster.at(leader).freshness.is_confirmed);
}

TEST_F(FreshnessTest, ASupersededNodeServesNoReads) {
  Start();
  cluster.Kill(third);
  Replace(leader, kTestCluster);
  cluster.RunUntil([&] { return cluster.at(follower).freshness.is_superseded; });
  EXPECT_TRUE(IsStale(follower));
  EXPECT_EQ(ReadStale(follower), publish::SupersededError());
  EXPECT_FALSE(cluster.at(leader).freshness.is_superseded);
}

TEST_F(FreshnessTest, AnotherClusterAtAVotersAddressSupersedesNothing) {
  Start();
  cluster.Kill(third);
  Replace(leader, "another-cluster");
  cluster.RunFor(seconds(10));
  EXPECT_TRUE(IsStale(follower));
  EXPECT_TRUE(ReadStale(follower).ok());
}

TEST_F(FreshnessTest, AWorkingQuorumIgnoresAnotherGeneration) {
  Start();
  Replace(leader, kTestCluster);
  ExpectAllCurrentFor(seconds(10));
  EXPECT_TRUE(ReadStale(follower).ok());
  EXPECT_TRUE(ReadStale(third).ok());
}

}  // namespace
}  // namespace kvorum
