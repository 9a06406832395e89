// deploy/backup.sh and deploy/restore-drill.sh.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <set>
#include <string>
#include <vector>

#include "tests/integration/fake_broker.h"
#include "tests/integration/restore_fixture.h"
#include "tests/support/preloading.h"
#include "tests/support/source_path.h"

namespace kvorum::testing {
namespace {

using ::testing::HasSubstr;

class BackupScriptsTest : public RestoreFixture {};

// Runs `deploy/NAME` with the programs of this build.
CommandResult RunScript(const std::string& name, const std::vector<std::string>& args,
                        const std::vector<std::string>& environment = {}) {
  std::vector<std::string> command = {"env"};
  command.insert(command.end(), environment.begin(), environment.end());
  const std::string bin = std::filesystem::path(Cluster::BinaryPath("kvorumd")).parent_path();
  command.push_back(fmt::format("PATH={}:{}", bin, std::getenv("PATH")));
  command.push_back(SourcePath(fmt::format("deploy/{}", name)));
  command.insert(command.end(), args.begin(), args.end());
  return RunCommand(command);
}

// Returns the number of entities of each kind in the drill's backup. A slow test sets
// KVORUM_DRILL_SIZE to 100,000.
int DrillSize() {
  const char* text = std::getenv("KVORUM_DRILL_SIZE");
  return text == nullptr ? 2'000 : std::stoi(text);
}

void PutEntries(client::ControllerClient& client, int count) {
  constexpr int kPerCommit = 1'000;
  for (int i = 0; i < count;) {
    v1::CommitRequest request;
    for (const int end = std::min(count, i + kPerCommit); i < end; ++i) {
      *request.add_operations()->mutable_put_entry() = MakePut(fmt::format("drill/{}", i), "value");
    }
    const auto committed = client.Commit(request);
    ASSERT_TRUE(committed.ok()) << client::ToText(committed.error());
  }
}

void CreatePartitions(client::ControllerClient& client, int count) {
  constexpr int kPerTopic = 5'000;
  for (int topic = 0; count > 0; ++topic, count -= kPerTopic) {
    v1::CreateTopicsRequest request;
    v1::NewTopic& wanted = *request.add_topics();
    wanted.set_name(fmt::format("drill-{}", topic));
    wanted.set_partition_count(std::min(count, kPerTopic));
    wanted.set_replication_factor(1);
    const auto created = client.CreateTopics(request);
    ASSERT_TRUE(created.ok()) << client::ToText(created.error());
    ASSERT_EQ(created->results(0).status().code(), 0) << created->results(0).status().message();
  }
}

TEST_F(BackupScriptsTest, TheDrillTriesABackupOutAndLeavesNothingBehind) {
  const int size = DrillSize();
  {
    Cluster cluster({.controllers = 1, .run_flags = {"--broker-session-timeout-ms", "600000"}});
    cluster.StartAll();
    const auto client = cluster.MakeClient(std::chrono::minutes(1));
    FakeBroker broker(*client, 1);
    ASSERT_TRUE(broker.Register());
    ASSERT_TRUE(broker.BecomeUnfenced());
    ASSERT_NO_FATAL_FAILURE(CreatePartitions(*client, size));
    ASSERT_NO_FATAL_FAILURE(PutEntries(*client, size));
    const CommandResult saved = Save(cluster);
    ASSERT_EQ(saved.exit_code, 0) << saved.output;
  }
  const std::string temporary = directory_.path() + "/tmp";
  std::filesystem::create_directory(temporary);
  const CommandResult drill = RunScript("restore-drill.sh", {file_}, {"TMPDIR=" + temporary});
  EXPECT_EQ(drill.exit_code, 0) << drill.output;
  EXPECT_THAT(drill.output, HasSubstr(fmt::format("{} partitions", size)));
  EXPECT_THAT(drill.output, HasSubstr(fmt::format("{} entries", size)));
  EXPECT_THAT(drill.output, HasSubstr("restored in"));
  std::cout << drill.output;
  EXPECT_TRUE(std::filesystem::is_empty(temporary));
  std::filesystem::resize_file(file_, std::filesystem::file_size(file_) - 1);
  const CommandResult cut = RunScript("restore-drill.sh", {file_}, {"TMPDIR=" + temporary});
  EXPECT_NE(cut.exit_code, 0) << cut.output;
  EXPECT_TRUE(std::filesystem::is_empty(temporary));
}

std::set<std::string> FilesIn(const std::string& directory) {
  std::set<std::string> names;
  for (const auto& entry : std::filesystem::directory_iterator(directory)) {
    names.insert(entry.path().filename());
  }
  return names;
}

TEST_F(BackupScriptsTest, OldBackupsGoWhileTheClockMovesOn) {
  Cluster cluster({.controllers = 1});
  cluster.StartAll();
  ASSERT_TRUE(cluster.MakeClient()->PutEntry(MakePut("k", "v")).ok());
  const std::string backups = directory_.path() + "/backups";
  const std::string step = directory_.path() + "/step";
  // Runs the script at a simulated time, `hour` hours after noon on 1 March 2030.
  const auto run = [&](int hour, const std::string& endpoints) {
    const int64_t begin = 1'898'596'800;
    std::ofstream(step) << begin + int64_t{3600} * hour - std::time(nullptr);
    return RunScript(
        "backup.sh", {backups},
        {"KVORUM_ENDPOINTS=" + endpoints, "KVORUM_TIMEOUT=5s",
         "LD_PRELOAD=" + PreloadWith("kvorum_wall_clock.so"), "KVORUM_CLOCK_STEP=" + step});
  };
  const CommandResult first = run(0, cluster.endpoints());
  ASSERT_EQ(first.exit_code, 0) << first.output;
  ASSERT_EQ(FilesIn(backups).size(), 1U);
  EXPECT_THAT(*FilesIn(backups).begin(), HasSubstr("kvorum-2030-03-01T12-00-0"));
  // Create the backups that a run every eight hours would have left by the 21st.
  std::filesystem::remove_all(backups);
  std::filesystem::create_directory(backups);
  for (int day = 1; day <= 20; ++day) {
    for (const int hour : {2, 10, 18}) {
      std::ofstream(fmt::format("{}/kvorum-2030-03-{:02}T{:02}-00-00Z.backup", backups, day, hour));
    }
  }
  std::ofstream(backups + "/somebody's.backup");
  const CommandResult failed = run(20 * 24, "127.0.0.1:1");
  EXPECT_NE(failed.exit_code, 0);
  EXPECT_EQ(FilesIn(backups).size(), 61U)
      << "nothing goes unless another has come: " << failed.output;

  const CommandResult later = run(20 * 24, cluster.endpoints());  // the 21st at noon
  ASSERT_EQ(later.exit_code, 0) << later.output;
  std::set<std::string> expected = {"somebody's.backup"};
  for (int day = 7; day <= 18; ++day) {
    expected.insert(fmt::format("kvorum-2030-03-{:02}T18-00-00Z.backup", day));
  }
  for (const int hour : {2, 10, 18}) {
    expected.insert(fmt::format("kvorum-2030-03-20T{:02}-00-00Z.backup", hour));
  }
  expected.insert("kvorum-2030-03-19T18-00-00Z.backup");
  std::set<std::string> left = FilesIn(backups);
  std::erase_if(left, [](const std::string& name) { return Contains(name, "2030-03-21"); });
  EXPECT_EQ(left, expected);
  EXPECT_EQ(FilesIn(backups).size(), expected.size() + 1);
}

}  // namespace
}  // namespace kvorum::testing
