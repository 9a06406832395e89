// Tests the support bundle, which is used to diagnose a cluster remotely.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "tests/integration/test_util.h"

namespace kvorum::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

// Without a leader, each request takes the full `timeout`.
CommandResult MakeBundle(const Cluster& cluster, const std::string& file,
                         const std::string& timeout = "10s") {
  return RunCommand({Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster.endpoints(),
                     "--timeout", timeout, "bundle", file});
}

TEST(BundleTest, TellsAllThatAnswerAndWhoDoesNot) {
  Cluster cluster(QuietOptions());
  cluster.StartAll();
  const int leader = cluster.WaitForLeader();
  ASSERT_GE(leader, 0);
  ASSERT_TRUE(cluster.MakeClient()->PutEntry(MakePut("known-key", "told-to-nobody")).ok());
  const int dead = (leader + 1) % 3;
  cluster.Kill(dead);

  const std::string file = cluster.path() + "/bundle.txt";
  const CommandResult result = MakeBundle(cluster, file);
  EXPECT_EQ(result.exit_code, 0) << result.output;
  EXPECT_THAT(result.output, HasSubstr("2 controllers"));
  EXPECT_EQ(std::filesystem::status(file).permissions(),
            std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);

  const std::string text = ReadFile(file);
  EXPECT_TRUE(text.starts_with("==== kvorumctl status\ncluster test: quorum ")) << text;
  EXPECT_THAT(text, HasSubstr("==== kvorumctl broker list\n"));
  for (int i = 0; i < cluster.size(); ++i) {
    const std::string who = "==== controller " + std::to_string(i + 1) + " at ";
    EXPECT_EQ(Contains(text, who), i != dead) << who;
  }
  EXPECT_THAT(text, HasSubstr("log-level"));
  EXPECT_THAT(text, HasSubstr("\nkvorum_controller_active 1\n"));
  EXPECT_THAT(text, HasSubstr(" INFO node node="));
  EXPECT_THAT(text, HasSubstr("known-key"));
  EXPECT_THAT(text, Not(HasSubstr("told-to-nobody")));
}

TEST(BundleTest, TellsWhyAControllerWaits) {
  ClusterOptions options = QuietOptions();
  options.controllers = 1;
  options.is_formatted = false;
  Cluster cluster(options);
  cluster.Start(0);
  CommandResult result;
  ASSERT_TRUE(Eventually([&] {
    result = MakeBundle(cluster, "-", "500ms");
    return result.exit_code == 0 && Contains(result.output, "belongs to no cluster") &&
           Contains(result.output, "kvorum_disk_state{state=\"waiting\"} 1");
  })) << result.output;
}

TEST(BundleTest, SaysWhenNobodyAnswers) {
  Cluster cluster(QuietOptions());  // none is started
  const std::string file = cluster.path() + "/bundle.txt";
  const CommandResult result = MakeBundle(cluster, file, "500ms");
  EXPECT_EQ(result.exit_code, kUnavailable) << result.output;
  EXPECT_THAT(ReadFile(file), HasSubstr("==== kvorumctl status\n"));
}

}  // namespace
}  // namespace kvorum::testing
