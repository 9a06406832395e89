// Tests a data directory that runs alongside its copy, or is replaced by an earlier copy.

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <signal.h>

#include <filesystem>

#include "tests/integration/test_util.h"

namespace kvorum::testing {
namespace {

// Stops, clones and restarts `original`. Returns the index of the clone.
int StartClone(Cluster& cluster, int original) {
  EXPECT_EQ(cluster.Stop(original), 0);
  const int clone = cluster.AddClone(original);
  cluster.Start(original);
  return clone;
}

// Returns whether `from` has reached `to` at its address. Until then, `from` does not trust
// messages from `to`, because they could come from a clone.
bool IsReached(const Cluster& cluster, int from, int to) {
  const std::string log = cluster.ReadLog(from);
  const size_t failure = log.rfind(fmt::format("peer={} does not answer", to + 1));
  const size_t success = log.rfind(fmt::format("peer={} is reachable again", to + 1));
  return failure == std::string::npos || (success != std::string::npos && success > failure);
}

TEST(ClonedDiskTest, ACloneEndsAndSaysWhyAndTheOriginalCountsOn) {
  Cluster cluster;
  cluster.StartAll();
  int leader = cluster.WaitForLeader();
  ASSERT_GE(leader, 0);
  WriteLoad load(cluster, 2, "load/");
  ASSERT_TRUE(load.AwaitMore(20));
  const int original = (leader + 1) % 3;
  const int clone = StartClone(cluster, original);
  ASSERT_TRUE(Eventually([&] {
    const auto answer = cluster.Describe(original);
    // While only two voters run, a stall of either one causes an election.
    leader = answer.has_value() ? answer->header().leader_id() - 1 : -1;
    return leader >= 0 && leader != original && answer->high_watermark() > 0;
  })) << cluster.ReadLog(original);
  const int32_t epoch = cluster.AwaitDescription(leader).header().leader_epoch();

  cluster.Start(clone);
  EXPECT_EQ(cluster.process(clone).Wait(), kBadDirectory);
  EXPECT_TRUE(Contains(cluster.ReadLog(clone), "is a clone")) << cluster.ReadLog(clone);
  EXPECT_TRUE(Contains(cluster.ReadLog(leader), "clone_refused")) << cluster.ReadLog(leader);
  EXPECT_TRUE(Eventually([&] { return Contains(cluster.ReadLog(original), "clone_of_self"); }));
  const CommandResult described = RunCommand({Cluster::BinaryPath("kvorumctl"), "--endpoints",
                                              cluster.endpoint(leader), "quorum", "describe"});
  EXPECT_TRUE(Contains(described.output, "copy of its disk")) << described.output;

  cluster.Start(clone);
  EXPECT_EQ(cluster.process(clone).Wait(), kBadDirectory) << "for ever";
  ASSERT_TRUE(load.AwaitMore(20));
  EXPECT_EQ(cluster.AwaitDescription(leader).header().leader_epoch(), epoch);
  load.Stop();
  ExpectHolds(ListAll(*cluster.MakeClient()), load, "load/");
}

// A staging copy of all disks that can still reach production.
TEST(ClonedDiskTest, ClonesOfAllDisksDoNotDisturbTheQuorum) {
  Cluster cluster;
  cluster.StartAll();
  ASSERT_GE(cluster.WaitForLeader(), 0);
  std::vector<int> clones;
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(cluster.Stop(i), 0);
  }
  for (int i = 0; i < 3; ++i) {
    clones.push_back(cluster.AddClone(i));
  }
  for (int i = 0; i < 3; ++i) {
    cluster.Start(i);
  }
  ASSERT_TRUE(AwaitConvergence(cluster, {0, 1, 2}).has_value());
  const int leader = cluster.WaitForLeader();
  const int32_t epoch = cluster.AwaitDescription(leader).header().leader_epoch();
  for (const int clone : clones) {
    cluster.Start(clone);
  }
  for (const int clone : clones) {
    EXPECT_EQ(cluster.process(clone).Wait(), kBadDirectory) << cluster.ReadLog(clone);
  }
  EXPECT_TRUE(cluster.MakeClient()->PutEntry(MakePut("k", "1")).ok());
  EXPECT_EQ(cluster.AwaitDescription(leader).header().leader_epoch(), epoch);
}

TEST(ClonedDiskTest, ADiskThatWasPutBackToAnEarlierStateNeverCounts) {
  Cluster cluster;
  cluster.StartAll();
  const int leader = cluster.WaitForLeader();
  ASSERT_GE(leader, 0);
  const int victim = (leader + 1) % 3;
  const int copy = StartClone(cluster, victim);
  ASSERT_TRUE(AwaitConvergence(cluster, {0, 1, 2}).has_value());
  const auto client = cluster.MakeClient();
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(client->PutEntry(MakePut("k", std::to_string(i))).ok());
  }
  ASSERT_TRUE(AwaitConvergence(cluster, {0, 1, 2}).has_value());
  ASSERT_TRUE(Eventually([&] { return IsReached(cluster, leader, victim); }));
  EXPECT_EQ(cluster.Stop(victim), 0);
  std::filesystem::remove_all(cluster.data_dir(victim));
  std::filesystem::rename(cluster.data_dir(copy), cluster.data_dir(victim));
  cluster.Start(victim);
  EXPECT_EQ(cluster.process(victim).Wait(), kBadDirectory);
  EXPECT_TRUE(Contains(cluster.ReadLog(victim), "rolled back to an earlier state"))
      << cluster.ReadLog(victim);
  EXPECT_TRUE(client->PutEntry(MakePut("k", "after")).ok());
}

}  // namespace
}  // namespace kvorum::testing
