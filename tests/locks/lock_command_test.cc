#include <csignal>

#include "tests/locks/lock_fixture.h"

namespace kvorum::testing {
namespace {

using ::testing::HasSubstr;

class LockCommandTest : public LockFixture {
 protected:
  LockCommandTest() : LockFixture(1) { cluster_.StartAll(); }

  CommandResult Ctl(std::vector<std::string> args) const {
    return Kvorumctl(cluster_.endpoints(), std::move(args));
  }
};

TEST_F(LockCommandTest, PassesWordsAndExitCodesAsTheyAre) {
  EXPECT_EQ(Ctl({"lock", "job", "--", "printf", "<%s>", "[a,b]", "[[]]", "{}", "", "%%", "++", "--",
                 "--ttl", "status", "-h", "a b"})
                .output,
            "<[a,b]><[[]]><{}><><%%><++><--><--ttl><status><-h><a b>");
  EXPECT_EQ(Ctl({"lock", "job", "--", "sh", "-c", "exit 42"}).exit_code, 42);
  EXPECT_EQ(Ctl({"lock", "job", "--", PathOf("missing")}).exit_code, 127);
  EXPECT_EQ(Ctl({"lock", "job", "--", directory_.path()}).exit_code, 126);
  EXPECT_EQ(Ctl({"lock", "job", "--ttl", "10", "--", "true"}).exit_code, kUsage);
  EXPECT_THAT(Ctl({"lock", "a\tb", "--", "true"}).output, HasSubstr("INVALID_KEY"));
  EXPECT_EQ(client_->ListSessions({})->sessions_size(), 0);
}

TEST_F(LockCommandTest, WhoGivesUpLeavesTheQueueAndSignalsReachTheCommand) {
  Process holder =
      StartCtl("holder", {"lock", "job", "--", "sh", "-c",
                          "trap 'exit 9' TERM; echo begun; while :; do sleep 0.1; done"});
  ASSERT_TRUE(AwaitText("holder", "begun"));
  EXPECT_EQ(Ctl({"lock", "job", "--try", "--", "true"}).exit_code, kConflict);
  EXPECT_EQ(Ctl({"lock", "job", "--max-wait", "200ms", "--", "true"}).exit_code, kConflict);
  Process waiter = StartCtl("waiter", {"lock", "job"});
  ASSERT_TRUE(AwaitWaiters(1));
  waiter.Signal(SIGTERM);
  EXPECT_EQ(waiter.Wait(), 128 + SIGTERM);
  holder.Signal(SIGTERM);
  EXPECT_EQ(holder.Wait(), 9);
  EXPECT_EQ(Ctl({"lock", "job", "--try", "--", "true"}).exit_code, 0);
}

TEST_F(LockCommandTest, TheNextCandidateLeadsWhenTheFirstResigns) {
  EXPECT_EQ(Ctl({"elect", "job", "--show"}).exit_code, 3);
  const Process listener = StartCtl("listener", {"elect", "job", "--listen"});
  Process first = StartCtl("first", {"elect", "job", "east"});
  ASSERT_TRUE(AwaitText("first", "east") && AwaitText("listener", "east"));
  const Process second = StartCtl("second", {"elect", "job", "west"});
  ASSERT_TRUE(AwaitWaiters(1));
  first.Signal(SIGTERM);
  EXPECT_EQ(first.Wait(), 0);
  EXPECT_TRUE(AwaitText("second", "west") && AwaitText("listener", "west"));
  EXPECT_THAT(Ctl({"elect", "job", "--show", "-o", "json"}).output, HasSubstr("\"west\""));
}

TEST_F(LockCommandTest, AnEntryLivesWithAKeptSessionUntilThatIsClosed) {
  Process keeper = StartCtl("keeper", {"session", "keep", "--ttl", "3s"});
  ASSERT_TRUE(AwaitText("keeper", "\n"));
  const std::string id = ReadFile(PathOf("keeper")).substr(0, 36);
  v1::PutEntryRequest put = MakePut("workers/1", "here");
  put.set_session_id(id);
  ASSERT_TRUE(client_->PutEntry(put).ok());
  EXPECT_THAT(Ctl({"session", "list"}).output, HasSubstr(id));
  EXPECT_EQ(Ctl({"session", "close", id}).exit_code, 0);
  EXPECT_EQ(ListAll(*client_), Entries());
  EXPECT_EQ(keeper.Wait(), 6);
  EXPECT_EQ(Ctl({"session", "close", id}).exit_code, 3);
}

}  // namespace
}  // namespace kvorum::testing
