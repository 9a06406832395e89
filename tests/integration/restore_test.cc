// Tests backups of running clusters, and restores from them.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <string>

#include "kvorum/v1/cluster.pb.h"
#include "tests/integration/raw_call.h"
#include "tests/integration/restore_fixture.h"

namespace kvorum::testing {
namespace {

using ::testing::HasSubstr;

class RestoreTest : public RestoreFixture {};

TEST_F(RestoreTest, ABackupHasEveryWriteThatWasAcknowledgedBeforeItBegan) {
  Cluster cluster;
  cluster.StartAll();
  const int leader = cluster.WaitForLeader();
  ASSERT_GE(leader, 0);
  WriteLoad load(cluster, 2, "load/");
  ASSERT_TRUE(load.AwaitMore(200));
  const Entries before = load.acknowledged();
  // Save the backup from a follower.
  const CommandResult saved =
      Kvorumctl(cluster.endpoint((leader + 1) % 3), {"backup", "save", file_});
  ASSERT_EQ(saved.exit_code, 0) << saved.output;
  load.Stop();
  struct stat file{};
  ASSERT_EQ(::stat(file_.c_str(), &file), 0);
  EXPECT_EQ(file.st_mode & 0777, 0600U) << "it has keys of users in it";
  EXPECT_FALSE(std::filesystem::exists(file_ + ".part"));
  EXPECT_THAT(Kvorumctl("nobody:1", {"backup", "check", file_}).output, HasSubstr("is valid"));

  Cluster restored(OnEmptyDisks());
  ASSERT_NO_FATAL_FAILURE(StartWaiting(restored));
  const CommandResult result = Restore(restored);
  ASSERT_EQ(result.exit_code, 0) << result.output << restored.ReadLog(0);
  ASSERT_TRUE(AwaitConvergence(restored).has_value());
  ExpectAllThere(before, ListAll(*restored.MakeClient()));
}

TEST_F(RestoreTest, ARestoredClusterIsOneLikeAnyOther) {
  {
    Cluster cluster;
    cluster.StartAll();
    const auto client = cluster.MakeClient();
    ASSERT_TRUE(client->PutEntry(MakePut("old", "v")).ok());
    ASSERT_EQ(Save(cluster).exit_code, 0);
    ASSERT_TRUE(client->PutEntry(MakePut("later", "v")).ok());
  }
  Cluster cluster(OnEmptyDisks());
  ASSERT_NO_FATAL_FAILURE(StartWaiting(cluster));
  ASSERT_EQ(Restore(cluster).exit_code, 0);
  const auto client = cluster.MakeClient(kPatience);
  EXPECT_EQ(ListAll(*client), (Entries{{"old", "v"}}));
  ASSERT_TRUE(client->PutEntry(MakePut("new", "v")).ok());
  ASSERT_TRUE(AwaitConvergence(cluster).has_value());

  // The restored cluster survives a failover and a full restart, and creates snapshots.
  cluster.Kill(cluster.WaitForLeader());
  EXPECT_TRUE(PutUntilAcknowledged(*client, "newer", "v").ok());
  for (int i = 0; i < cluster.size(); ++i) {
    cluster.Kill(i);
  }
  cluster.StartAll();
  EXPECT_EQ(ListAll(*cluster.MakeClient(kPatience)).size(), 3U);
  ASSERT_TRUE(AwaitConvergence(cluster).has_value());
  EXPECT_EQ(Kvorumctl(cluster.endpoints(), {"snapshot", "make"}).exit_code, 0);

  // Repeating the command succeeds. A different command is rejected and changes nothing.
  const CommandResult again = Restore(cluster);
  EXPECT_EQ(again.exit_code, 0) << again.output;
  EXPECT_EQ(Restore(cluster, {"--trust-backup"}).exit_code, kConflict);
  EXPECT_EQ(Kvorumctl(cluster.endpoints(), {"cluster", "init"}).exit_code, kConflict);
  EXPECT_EQ(ListAll(*client).size(), 3U);

  // A backup of it can be restored, too.
  ASSERT_EQ(Save(cluster).exit_code, 0);
  Cluster third(OnEmptyDisks());
  ASSERT_NO_FATAL_FAILURE(StartWaiting(third));
  ASSERT_EQ(Restore(third).exit_code, 0);
  EXPECT_EQ(ListAll(*third.MakeClient()).size(), 3U);
}

TEST_F(RestoreTest, AnInterruptedRestoreGoesOnWithTheSameCommand) {
  {
    Cluster cluster;
    cluster.StartAll();
    const auto client = cluster.MakeClient();
    for (int i = 0; i < 200; ++i) {
      ASSERT_TRUE(client->PutEntry(MakePut(fmt::format("k/{}", i), std::string(50'000, 'v'))).ok());
    }
    ASSERT_EQ(Save(cluster).exit_code, 0);
  }
  Cluster cluster(OnEmptyDisks());
  ASSERT_NO_FATAL_FAILURE(StartWaiting(cluster));
  Process restore({Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster.endpoints(), "cluster",
                   "init", "--from-backup", file_},
                  directory_.path() + "/restore.log");
  // Wait until the first controller has started to write the restored data.
  ASSERT_TRUE(Eventually([&] {
    for (int i = 0; i < cluster.size(); ++i) {
      if (std::filesystem::exists(cluster.data_dir(i) + "/log")) {
        return true;
      }
    }
    return !restore.is_running();
  }));
  for (int i = 0; i < cluster.size(); ++i) {
    cluster.Kill(i);
  }
  restore.Signal(SIGKILL);
  for (int i = 0; i < cluster.size(); ++i) {
    cluster.Start(i);
    ASSERT_TRUE(Eventually([&] {
      return IsWaiting(cluster, i) || cluster.Describe(i).has_value();
    })) << cluster.ReadLog(i);
  }
  const CommandResult result = Restore(cluster);
  ASSERT_EQ(result.exit_code, 0) << result.output << cluster.ReadLog(0);
  EXPECT_EQ(ListAll(*cluster.MakeClient()).size(), 200U);
  EXPECT_TRUE(AwaitConvergence(cluster).has_value());
}

TEST_F(RestoreTest, WhatIsNoWholeBackupChangesNothing) {
  Cluster cluster;
  cluster.StartAll();
  ASSERT_TRUE(cluster.MakeClient()->PutEntry(MakePut("k", "v")).ok());
  ASSERT_EQ(Save(cluster).exit_code, 0);
  Cluster empty(OnEmptyDisks());
  ASSERT_NO_FATAL_FAILURE(StartWaiting(empty));
  const std::string good = ReadFile(file_);
  std::string changed = good;
  changed[good.size() / 2] ^= 1;
  for (const std::string& bad : {good.substr(0, good.size() - 1), changed, std::string("text")}) {
    std::ofstream(file_, std::ios::binary) << bad;
    EXPECT_EQ(Kvorumctl("nobody:1", {"backup", "check", file_}).exit_code, 1);
    EXPECT_EQ(Restore(empty).exit_code, 1);
    // The controller also rejects it from a caller that bypasses kvorumctl.
    v1::RestoreRequest request;
    request.mutable_cluster()->set_cluster_id("test");
    request.mutable_cluster()->mutable_origin()->set_digest(good.substr(good.size() - 32));
    const RawAnswer described =
        Call(MakeRawChannel(empty.endpoint(0)), {"kvorum.v1.ClusterService/DescribeNode", ""});
    v1::DescribeNodeResponse node;
    ASSERT_TRUE(node.ParseFromString(described.bytes));
    *request.mutable_cluster()->add_voters() = node.self();
    request.set_data(bad);
    const RawAnswer answer =
        Call(MakeRawChannel(empty.endpoint(0)),
             {"kvorum.v1.ClusterService/Restore", request.SerializeAsString()});
    EXPECT_EQ(answer.reason(), "INVALID_REQUEST") << answer.status.error_message();
  }
  for (int i = 0; i < empty.size(); ++i) {
    EXPECT_TRUE(IsWaiting(empty, i));
    EXPECT_FALSE(std::filesystem::exists(empty.data_dir(i) + "/log"));
  }
  // A cluster that has other data rejects even a valid backup.
  std::ofstream(file_, std::ios::binary) << good;
  const CommandResult other = Restore(cluster);
  EXPECT_EQ(other.exit_code, kConflict) << other.output;
  EXPECT_TRUE(cluster.MakeClient()->PutEntry(MakePut("still", "there")).ok());
}

TEST_F(RestoreTest, WithoutALeaderAControllerGivesWhatItKnows) {
  Cluster cluster;
  cluster.StartAll();
  ASSERT_TRUE(cluster.MakeClient()->PutEntry(MakePut("k", "v")).ok());
  ASSERT_TRUE(AwaitConvergence(cluster).has_value());
  cluster.Kill(0);
  cluster.Kill(1);
  const std::string survivor = cluster.endpoint(2);
  const CommandResult refused = Kvorumctl(survivor, {"--timeout", "2s", "backup", "save", file_});
  EXPECT_NE(refused.exit_code, 0) << refused.output;
  EXPECT_FALSE(std::filesystem::exists(file_));
  EXPECT_FALSE(std::filesystem::exists(file_ + ".part"));
  const CommandResult stale = Kvorumctl(survivor, {"backup", "save", file_, "--stale"});
  EXPECT_EQ(stale.exit_code, 0) << stale.output;
  EXPECT_THAT(stale.output, HasSubstr("; it ends in epoch "));
  EXPECT_THAT(Kvorumctl(survivor, {"backup", "check", file_}).output, HasSubstr("1 entries"));
}

TEST_F(RestoreTest, ABackupGoesThroughAPipeAndIsCounted) {
  Cluster cluster({.controllers = 1});
  cluster.StartAll();
  ASSERT_TRUE(cluster.MakeClient()->PutEntry(MakePut("k", "v")).ok());
  const auto metric = [&] {
    return RunCommand({"curl", "-sS", fmt::format("http://{}/metrics", cluster.http_endpoint(0))})
        .output;
  };
  EXPECT_THAT(metric(), HasSubstr("kvorum_backup_timestamp_seconds 0\n"));
  const std::string ctl = Cluster::BinaryPath("kvorumctl");
  const CommandResult piped = RunCommand(
      {"bash", "-o", "pipefail", "-c",
       fmt::format("{0} --endpoints {1} backup save - 2>/dev/null | {0} backup check - -o json",
                   ctl, cluster.endpoints())});
  EXPECT_EQ(piped.exit_code, 0) << piped.output;
  EXPECT_THAT(piped.output, HasSubstr("\"entries\": \"1\""));
  EXPECT_TRUE(
      Eventually([&] { return !Contains(metric(), "kvorum_backup_timestamp_seconds 0\n"); }));
}

}  // namespace
}  // namespace kvorum::testing
