// Tests the backups that a controller gives without a leader.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "storage/deleted_directory.h"
#include "tests/support/access.h"
#include "tests/support/requests.h"
#include "tests/unit/node/test_cluster.h"

namespace kvorum {
namespace {

using BackupAnswer = std::shared_ptr<Answer<BackupSource>>;

class LogEndImageTest : public testing::Test {
 protected:
  // Starts the only voter, and an observer.
  void Start() {
    ASSERT_NO_FATAL_FAILURE(cluster_.StartWithRights(refusals_, SuperUser()));
    observer_ = cluster_.StartJoiner();
    cluster_.Elect();
  }

  void Run(const controller::Command& command) {
    const CommandAnswer answer = cluster_.Submit(1, command);
    cluster_.Settle();
    ASSERT_TRUE(answer->is_ok()) << answer->status();
  }

  // Kills the voter and restarts the observer. Returns the hash of the last committed state.
  uint64_t LoseSite() {
    cluster_.Elect();
    const uint64_t hash = cluster_.at(1).StateHash();
    cluster_.Kill(1);
    cluster_.Kill(observer_);
    cluster_.Start(observer_);
    return hash;
  }

  BackupAnswer SaveStale(int32_t node, const CallerPtr& caller = SuperUser()) {
    v1::DownloadBackupRequest request;
    request.mutable_options()->set_consistency(v1::CONSISTENCY_LOCAL);
    auto answer = std::make_shared<Answer<BackupSource>>();
    cluster_.at(node).node().requests().HandleDownloadBackup(cluster_.now, request,
                                                             {.caller = caller}, Into(answer));
    cluster_.Settle();
    return answer;
  }

  static uint64_t HashOf(const BackupAnswer& answer) {
    EXPECT_EQ(answer->status(), absl::OkStatus());
    return answer->is_ok() ? answer->reply.value()->head.state_hash() : 0;
  }

  TestCluster cluster_{1};
  HeardRefusals refusals_;
  int32_t observer_ = 0;
};

TEST_F(LogEndImageTest, ARestartedObserverSavesItsLogWithoutApplyingIt) {
  Start();
  for (int i = 0; i < 30; ++i) {
    Run(PutRequest(std::to_string(i), std::string(100'000, 'v')));  // the replay takes steps
  }
  const uint64_t hash = LoseSite();
  EXPECT_EQ(HashOf(SaveStale(observer_)), hash);
  EXPECT_TRUE(cluster_.at(observer_).commits.empty());
}

TEST_F(LogEndImageTest, ARequestWaitsForTheSnapshotAndAddsTheLogAfterIt) {
  cluster_.base_config.snapshots.max_log_bytes = 10'000;
  Start();
  Run(PutRequest("early", std::string(20'000, 'v')));
  cluster_.RunUntil([&] { return !cluster_.at(observer_).node().core().snapshots().empty(); });
  Run(PutRequest("late", "v"));
  const uint64_t hash = LoseSite();
  EXPECT_EQ(HashOf(SaveStale(observer_)), hash);
  EXPECT_NE(cluster_.at(observer_).StateHash(), hash);
}

TEST_F(LogEndImageTest, TheAclsAtTheEndOfTheLogDecide) {
  Start();
  Run(CreateAcls({AllowUser("alice", v1::ACL_OPERATION_ALL)}));
  const uint64_t hash = LoseSite();
  EXPECT_EQ(SaveStale(observer_, UserCaller("bob"))->reason(),
            ErrorReason::CLUSTER_AUTHORIZATION_FAILED);
  EXPECT_EQ(HashOf(SaveStale(observer_, UserCaller("alice"))), hash);
}

TEST_F(LogEndImageTest, AVoterWhoseDirectoryIsDeletedStopsLeadingButGivesABackup) {
  Start();
  Run(PutRequest("key", "v"));
  const Offset acknowledged = cluster_.at(1).node().core().log_end_offset();
  cluster_.at(1).storage().FailNextWrite(DirectoryDeletedError("guard.0"));
  const CommandAnswer lost = cluster_.Submit(1, PutRequest("lost", "v"));
  cluster_.RunUntil([&] { return !lost->is_waiting(); });
  EXPECT_EQ(lost->reason(), ErrorReason::OUTCOME_UNKNOWN);
  EXPECT_TRUE(cluster_.at(1).failures.empty()) << "the process would exit";
  EXPECT_FALSE(cluster_.at(1).ready);
  cluster_.RunFor(std::chrono::seconds(10));
  EXPECT_FALSE(cluster_.at(1).node().core().is_leader());
  const BackupAnswer backup = SaveStale(1);
  ASSERT_TRUE(backup->is_ok()) << backup->status();
  EXPECT_GE(backup->reply.value()->head.end().offset(), acknowledged.value());
}

}  // namespace
}  // namespace kvorum
