// Checks that SCRAM credentials and passwords in configs do not leak into output, logs or
// responses. Covers every controller of a real cluster, whether it loaded them from its log or a
// snapshot.
#include "tests/support/secrets.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>
#include <vector>

#include "tests/integration/bad_input_fixture.h"
#include "tests/integration/raw_call.h"
#include "tests/integration/test_util.h"

namespace kvorum::testing {
namespace {

using ::testing::HasSubstr;

class SecretsOfProcessesTest : public ::testing::Test {
 protected:
  static ClusterOptions ChattyOptions() {
    ClusterOptions options = QuietOptions();
    options.run_flags.insert(options.run_flags.end(), {"--log-level", "trace"});
    return options;
  }
  SecretsOfProcessesTest() : cluster_(ChattyOptions()) {}

  void SetUp() override {
    cluster_.StartAll();
    const auto client = cluster_.MakeClient();
    ASSERT_TRUE(client->AlterUserScramCredentials(SetKeysOf("bob")).ok());
    ASSERT_TRUE(client->AlterConfigs(SetSecretConfig("ssl.keystore.password")).ok());
    ASSERT_TRUE(AwaitConvergence(cluster_).has_value());
  }

  // Runs a program, and searches its output for secrets.
  std::string Run(const std::string& program, std::vector<std::string> args) const {
    const std::string shown = fmt::format("{} {}", program, fmt::join(args, " "));
    args.insert(args.begin(), Cluster::BinaryPath(program));
    const std::string output = RunCommand(args).output;
    EXPECT_EQ(FindSecret(output), "") << shown;
    return output;
  }
  std::string Ctl(std::vector<std::string> args) const {
    args.insert(args.begin(), {"--endpoints", cluster_.endpoints()});
    return Run("kvorumctl", args);
  }

  Cluster cluster_;
};

TEST_F(SecretsOfProcessesTest, NoProgramPrintsThem) {
  Ctl({"snapshot", "make"});
  const std::string password = cluster_.path() + "/password";
  std::ofstream(password) << kNobodyMayHear << "\n";
  Ctl({"credential", "set", "alice", "--password-file", password});
  Ctl({"config", "set", "--broker-default",
       fmt::format("ssl.truststore.password={}", kNobodyMayHear)});
  for (const char* format : {"table", "json"}) {
    EXPECT_THAT(Ctl({"-o", format, "history"}), HasSubstr("ssl.keystore.password"));
    EXPECT_THAT(Ctl({"-o", format, "history", "user", "bob"}), HasSubstr("SHA_256"));
    EXPECT_TRUE(Eventually([&] {
      return Contains(Ctl({"-o", format, "watch", "--for", "1s"}), "ssl.keystore.password");
    }));
    EXPECT_THAT(Ctl({"-o", format, "credential", "list"}), HasSubstr("bob"));
    EXPECT_THAT(Ctl({"-o", format, "config", "get", "--broker-default", "--all"}),
                HasSubstr("min.insync.replicas"));
  }
  EXPECT_THAT(Ctl({"bundle", "-"}), HasSubstr(" TRACE "));
  ASSERT_EQ(cluster_.Stop(0), 0);
  for (const char* tool : {"dump-log", "dump-snapshot"}) {
    for (const char* format : {"text", "json"}) {
      EXPECT_THAT(Run("kvorumd", {tool, "--data-dir", cluster_.data_dir(0), "--output", format}),
                  HasSubstr("ssl.keystore.password"));
    }
  }
}

TEST_F(SecretsOfProcessesTest, NoControllerAnswersOrLogsThem) {
  Ctl({"snapshot", "make"});
  ASSERT_EQ(cluster_.Stop(0), 0);
  cluster_.Start(0);  // it has them from the snapshot now
  ASSERT_TRUE(AwaitConvergence(cluster_).has_value());
  for (int i = 0; i < cluster_.size(); ++i) {
    const auto channel = MakeRawChannel(cluster_.endpoint(i));
    for (const std::string& method : ClientMethods()) {
      if (method == "kvorum.v1.MetadataStreamService/Subscribe" ||
          method == "kvorum.v1.MaintenanceService/DownloadBackup") {
        continue;  // an insecure node lets any caller act as a broker or take a backup
      }
      const RawAnswer answer =
          Call(channel, {.method = method, .bytes = "", .timeout = milliseconds(2'000)});
      EXPECT_EQ(
          FindSecret(answer.bytes + answer.status.error_message() + answer.status.error_details()),
          "")
          << method;
    }
    for (const char* page : {"/metrics", "/readyz"}) {
      const CommandResult shown = RunCommand(
          {"curl", "-sS", "-m", "5", fmt::format("http://{}{}", cluster_.http_endpoint(i), page)});
      EXPECT_FALSE(shown.output.empty());
      EXPECT_EQ(FindSecret(shown.output), "") << page;
    }
    EXPECT_THAT(cluster_.ReadLog(i), HasSubstr("TRACE"));
    EXPECT_EQ(FindSecret(cluster_.ReadLog(i)), "");
  }
}

}  // namespace
}  // namespace kvorum::testing
