// Tests that `kvorumctl history` shows each write with its time and reason, on a real cluster
// without TLS, where callers are anonymous.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/integration/fake_broker.h"
#include "tests/integration/test_util.h"

namespace kvorum::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class HistoryTest : public ::testing::Test {
 protected:
  HistoryTest() : cluster_(QuietOptions()) { cluster_.StartAll(); }

  std::string Run(std::vector<std::string> args, int exit_code = 0) const {
    const std::string shown = fmt::format("{}", fmt::join(args, " "));
    args.insert(args.begin(),
                {Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster_.endpoints()});
    const CommandResult result = RunCommand(args);
    EXPECT_EQ(result.exit_code, exit_code) << shown << "\n" << result.output;
    return result.output;
  }

  Cluster cluster_;
};

TEST_F(HistoryTest, TellsOfOneThingWhatWasDoneToItAndWhy) {
  const auto client = cluster_.MakeClient();
  FakeBroker broker(*client, 3);
  ASSERT_TRUE(broker.Register() && broker.BecomeUnfenced());
  Run({"topic", "create", "orders", "--partitions", "4", "--reason", "ticket 4711"});
  Run({"config", "set", "--topic", "orders", "retention.ms=1000"});
  Run({"entry", "put", "k", "v"});
  Run({"entry", "put", "k", "v", "--namespace", "team"});
  Run({"topic", "delete", "orders"});

  EXPECT_THAT(Run({"history", "topic", "orders"}),
              AllOf(HasSubstr("removed topic \"orders\""),
                    HasSubstr("set config \"retention.ms\" of TOPIC \"orders\""),
                    HasSubstr("\"ticket 4711\"  made topic \"orders\", made 4 partitions of"),
                    Not(HasSubstr("entry")), HasSubstr("reaches back to 20")));
  EXPECT_THAT(Run({"history", "broker", "3"}), HasSubstr("broker 3: active"));
  EXPECT_THAT(Run({"history", "entry", "k", "--namespace", "team"}),
              AllOf(HasSubstr("set entry \"k\" of namespace \"team\""),
                    Not(HasSubstr("set entry \"k\"\n"))));
  EXPECT_THAT(Run({"history", "--kind", "entry,leader", "--since", "1h"}),
              AllOf(HasSubstr("set leader"), HasSubstr("set entry"), Not(HasSubstr("topic"))));
  EXPECT_THAT(Run({"history", "--kind", "entry", "--limit", "1"}), HasSubstr("higher --limit"));
  EXPECT_THAT(Run({"history", "--principal", "User:alice"}), Not(HasSubstr("orders")));
  EXPECT_THAT(Run({"history", "--local", "-o", "json"}), HasSubstr("\"change_count\": 5"));

  EXPECT_THAT(Run({"history", "topic"}, kUsage), HasSubstr("specify which topic"));
  EXPECT_THAT(Run({"history", "topics", "orders"}, kUsage), HasSubstr("topics"));
  EXPECT_THAT(Run({"history", "broker", "three"}, kUsage), HasSubstr("not a broker id"));
  EXPECT_THAT(Run({"history", "--kind", "topics"}, kUsage), HasSubstr("credential"));
  EXPECT_THAT(Run({"history", "--since", "yesterday"}, kUsage), HasSubstr("7d"));
  EXPECT_THAT(Run({"history", "topic", "t", "--namespace", "n"}, kUsage), HasSubstr("entries"));
}

TEST_F(HistoryTest, ShowsNoValueAndObeysNoText) {
  Run({"entry", "put", "\u202ekey", "battery staple"});
  const std::string table = Run({"history"});
  EXPECT_THAT(table, AllOf(Not(HasSubstr("staple")), Not(HasSubstr("\u202e")),
                           HasSubstr("set entry \"\\xe2\\x80\\xaekey\"")));
}

TEST_F(HistoryTest, TheLeadersLogSaysThatAccessControlWasChanged) {
  const int leader = cluster_.WaitForLeader();
  ASSERT_GE(leader, 0);
  Run({"acl", "create", "--resource-type", "topic", "--name", "orders", "--principal", "User:bob",
       "--operation", "read"});
  EXPECT_THAT(cluster_.ReadLog(leader),
              AllOf(HasSubstr("INFO audit principal=\"\" address=\"\" offset="),
                    HasSubstr("made acl id="), HasSubstr("to=\"User:bob\"")));
}

}  // namespace
}  // namespace kvorum::testing
