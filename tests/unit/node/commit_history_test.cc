// Tests ListCommits on real nodes. It reads any node's log, off the event loop and in bounded
// steps. Also tests which principals it names.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "server/metadata/metadata_level.h"
#include "tests/unit/node/test_cluster.h"

namespace kvorum {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using Listing = std::shared_ptr<Answer<v1::ListCommitsResponse>>;

class CommitHistoryTest : public testing::Test {
 protected:
  void Begin() {
    cluster.base_config.controller.bootstrap_metadata_level = kMaxMetadataLevel;
    cluster.caller =
        std::make_shared<const Caller>(Caller{.principal = "User:alice", .address = "10.0.0.7"});
    cluster.StartAll();
    leader = cluster.Elect();
    follower = leader % 3 + 1;
    cluster.RunFor(seconds(1));
  }
  void Do(const controller::Command& command) {
    const CommandAnswer answer = cluster.Submit(leader, command);
    cluster.RunUntil([&] { return !answer->is_waiting(); });
    ASSERT_TRUE(answer->is_ok()) << answer->status();
  }
  Listing Ask(int32_t id, const v1::ListCommitsRequest& request) {
    auto answer = std::make_shared<Answer<v1::ListCommitsResponse>>();
    cluster.at(id).node().requests().HandleListCommits(cluster.now, request, {}, Into(answer));
    return answer;
  }
  v1::ListCommitsResponse List(int32_t id, const v1::ListCommitsRequest& request) {
    const Listing answer = Ask(id, request);
    cluster.RunUntil([&] { return !answer->is_waiting(); });
    EXPECT_TRUE(answer->is_ok()) << answer->status();
    EXPECT_EQ(answer->times, 1);
    return answer->is_ok() ? **answer->reply : v1::ListCommitsResponse();
  }
  static v1::ListCommitsRequest Entries() {
    v1::ListCommitsRequest request;
    request.add_kinds(v1::THING_KIND_ENTRY);
    return request;
  }
  static std::vector<std::string> KeysOf(const v1::ListCommitsResponse& page) {
    std::vector<std::string> keys;
    for (const v1::CommitSummary& commit : page.commits()) {
      keys.push_back(commit.changes(0).name());
    }
    return keys;
  }

  TestCluster cluster{3};
  int32_t leader = 0;
  int32_t follower = 0;
};

TEST_F(CommitHistoryTest, EveryNodeTellsWhoAskedForACommit) {
  Begin();
  Do(PutRequest("a", "1"));
  Do(PutRequest("b", "2"));
  for (const int32_t id : {leader, follower}) {
    const v1::ListCommitsResponse page = List(id, Entries());
    EXPECT_THAT(KeysOf(page), ElementsAre("b", "a"));
    ASSERT_FALSE(page.commits().empty());
    EXPECT_EQ(page.commits(0).principal(), "User:alice");
    EXPECT_EQ(page.commits(0).address(), "10.0.0.7");
    EXPECT_EQ(page.header().node_id(), id);
    EXPECT_EQ(page.log_start_offset(), 0);
    EXPECT_GT(page.log_start_ms(), 0);
    EXPECT_EQ(page.page().next_page_token(), "");
  }
  v1::ListCommitsRequest leaders;
  leaders.add_kinds(v1::THING_KIND_LEADER);
  EXPECT_THAT(KeysOf(List(follower, leaders)), ElementsAre(std::to_string(leader)));
}

TEST_F(CommitHistoryTest, TellsWhatIsCommittedBeforeTheOwnDiskHasIt) {
  Begin();
  Do(PutRequest("old", "1"));
  cluster.at(leader).disk_is_slow = true;
  Do(PutRequest("new", "2"));
  const Listing answer = Ask(leader, Entries());
  for (int i = 0; i < 10 && answer->is_waiting(); ++i) {
    cluster.Settle();
    cluster.at(leader).storage().CompleteNextRead();
  }
  ASSERT_TRUE(answer->is_ok()) << answer->status();
  EXPECT_THAT(KeysOf(**answer->reply), ElementsAre("new", "old"));
}

TEST_F(CommitHistoryTest, ACallLooksThroughSoMuchAndTheNextOneGoesOn) {
  Begin();
  Do(PutRequest("first", "1"));
  for (int i = 0; i < 200; ++i) {
    Do(PutRequest("large", std::string(60'000, 'x')));
  }
  v1::ListCommitsRequest request;
  request.mutable_thing()->mutable_entry()->set_key("first");
  const v1::ListCommitsResponse none = List(leader, request);
  EXPECT_THAT(none.commits(), IsEmpty());
  EXPECT_GT(none.searched_from(), 0);
  ASSERT_NE(none.page().next_page_token(), "");
  request.mutable_page()->set_page_token(none.page().next_page_token());
  EXPECT_THAT(KeysOf(List(follower, request)), ElementsAre("first")) << "wherever it is asked";
}

TEST_F(CommitHistoryTest, SaysWhereTheLogBegins) {
  cluster.base_config.snapshots.retention_bytes = 1;
  cluster.base_config.snapshots.max_log_bytes = 1'000;
  Begin();
  for (int i = 0; i < 50; ++i) {
    Do(PutRequest("k", std::string(500, 'x')));
  }
  const v1::ListCommitsResponse page = List(leader, {});
  EXPECT_GT(page.log_start_offset(), 0);
  EXPECT_EQ(page.searched_from(), page.log_start_offset());
  EXPECT_EQ(page.page().next_page_token(), "");
}

TEST_F(CommitHistoryTest, OnlyAFewAreReadAtATime) {
  Begin();
  cluster.at(leader).reads_are_slow = true;
  std::vector<Listing> answers;
  v1::ListCommitsRequest request = Entries();
  request.mutable_options()->set_consistency(v1::CONSISTENCY_LOCAL);
  for (int i = 0; i < 5; ++i) {
    answers.push_back(Ask(leader, request));
  }
  EXPECT_EQ(answers.back()->reason(), ErrorReason::CLASS_SHED);
  cluster.at(leader).reads_are_slow = false;
  cluster.RunUntil([&] { return answers.front()->is_ok(); });
  EXPECT_TRUE(Ask(leader, request)->is_waiting());
}

TEST_F(CommitHistoryTest, TheLogOfTheProcessNamesWhoChangedTheQuorum) {
  Begin();
  v1::RemoveVoterRequest request;
  request.set_node_id(follower);
  request.set_directory_id(TestVoter(follower).key.directory_id.ToString());
  for (const bool is_dry_run : {true, false}) {
    request.set_validate_only(is_dry_run);
    const auto answer = cluster.ChangeQuorum(leader, request);
    cluster.RunUntil([&] { return !answer->is_waiting(); });
    ASSERT_TRUE(answer->is_ok()) << answer->status();
  }
  const std::string removed = "removed voter node=" + std::to_string(follower);
  const auto& lines = cluster.at(leader).audited;
  ASSERT_FALSE(lines.empty());
  EXPECT_THAT(lines.back(), HasSubstr(R"(principal="User:alice" address="10.0.0.7" )" + removed));
  EXPECT_THAT(lines, SizeIs(1)) << "a dry run changes nothing";
}

}  // namespace
}  // namespace kvorum
