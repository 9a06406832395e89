// Tests the programs' output with shells, pipes, disks and terminals.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pty.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <sstream>

#include "tests/integration/demo_broker_process.h"
#include "tests/integration/fake_broker.h"
#include "tests/integration/test_util.h"

namespace kvorum::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr int kNotWritten = 1;

class CliOutputTest : public ::testing::Test {
 protected:
  // Runs a line of bash, in which `ctl` is kvorumctl and `kvorumd` the daemon.
  CommandResult Shell(const std::string& line) const {
    return RunCommand(
        {"bash", "-c",
         fmt::format("ctl() {{ '{}' --endpoints '{}' \"$@\"; }}; kvorumd() {{ '{}' \"$@\"; }}; {}",
                     Cluster::BinaryPath("kvorumctl"), cluster_.endpoints(),
                     Cluster::BinaryPath("kvorumd"), line)});
  }

  Cluster cluster_;
};

TEST_F(CliOutputTest, OutputThatCannotBeWrittenIsAnError) {
  cluster_.StartAll();
  ASSERT_GE(cluster_.WaitForLeader(), 0);
  for (const char* key : {"a", "b", "c"}) {  // together more than a pipe holds
    ASSERT_EQ(Shell(fmt::format("head -c 65000 /dev/zero | ctl entry put {} --value-file -", key))
                  .exit_code,
              0);
  }
  for (const char* line :
       {"ctl entry get a >/dev/full", "ctl entry get a --raw >/dev/full",
        "ctl -o json entry list >/dev/full", "ctl version >/dev/full", "ctl --help >/dev/full",
        "ctl watch --for 10s >/dev/full", "kvorumd random-id >/dev/full",
        "kvorumd config >/dev/full", "kvorumd --help >/dev/full"}) {
    const CommandResult said = Shell(line);
    EXPECT_EQ(said.exit_code, kNotWritten) << line;
    EXPECT_THAT(said.output, HasSubstr("cannot be written")) << line;
  }
  EXPECT_EQ(Shell("ctl entry get a >&-").exit_code, kNotWritten);
  const CommandResult cut = Shell("ctl -o json entry list | head -c 1; exit ${PIPESTATUS[0]}");
  EXPECT_EQ(cut.exit_code, kNotWritten);
  EXPECT_EQ(cut.output, "{") << "who closed the pipe knows";

  EXPECT_EQ(cluster_.Stop(0), 0);
  const std::string dump = "kvorumd dump-log --data-dir " + cluster_.data_dir(0);
  EXPECT_EQ(Shell(dump + " >/dev/full").exit_code, kNotWritten);
  EXPECT_EQ(Shell(dump + " | head -c 1; exit ${PIPESTATUS[0]}").exit_code, kNotWritten);
}

TEST_F(CliOutputTest, AWatchEndsWithItsReader) {
  cluster_.StartAll();
  ASSERT_GE(cluster_.WaitForLeader(), 0);
  // Nothing is committed after the first line that would find the pipe closed.
  EXPECT_EQ(Shell("ctl watch | head -n 1 >/dev/null; exit ${PIPESTATUS[0]}").exit_code,
            kNotWritten);
}

TEST_F(CliOutputTest, SeveralControllersAreAnObjectALine) {
  cluster_.StartAll();
  ASSERT_TRUE(AwaitConvergence(cluster_).has_value()) << "all of them must answer";
  for (const char* command : {"cluster describe", "snapshot make"}) {
    std::istringstream lines(Shell(fmt::format("ctl -o json {}", command)).output);
    int count = 0;
    for (std::string line; std::getline(lines, line); ++count) {
      EXPECT_TRUE(ParseJson(line).has_value()) << line;
    }
    EXPECT_EQ(count, cluster_.size()) << command;
  }
}

TEST_F(CliOutputTest, ADumpShowsTextAsText) {
  cluster_.StartAll();
  ASSERT_EQ(Shell("ctl entry put größe $'Grüße 世界'").exit_code, 0);
  ASSERT_EQ(Shell("ctl entry put bytes $'\\xc2\\x9b\\xff'").exit_code, 0);
  ASSERT_TRUE(AwaitConvergence(cluster_).has_value());
  EXPECT_EQ(cluster_.Stop(0), 0);
  const std::string log = Shell("kvorumd dump-log --data-dir " + cluster_.data_dir(0)).output;
  EXPECT_THAT(log, HasSubstr("key: \"größe\" value: \"Grüße 世界\""));
  EXPECT_THAT(log, HasSubstr(R"(value: "\302\233\377")"));
}

// Runs `argv` on its own terminal, and types `answer` at the prompt.
CommandResult RunOnTerminal(std::vector<std::string> argv, const std::string& answer) {
  int terminal = -1;
  const pid_t pid = forkpty(&terminal, nullptr, nullptr, nullptr);
  if (pid == 0) {
    std::vector<char*> words;
    for (std::string& word : argv) {
      words.push_back(word.data());
    }
    words.push_back(nullptr);
    execv(words[0], words.data());
    _exit(127);
  }
  CommandResult result;
  bool is_answered = false;
  char bytes[4096];
  for (ssize_t size = 0; (size = read(terminal, bytes, sizeof(bytes))) > 0;) {
    result.output.append(bytes, static_cast<size_t>(size));
    if (!is_answered && Contains(result.output, "[y/N]")) {
      is_answered = write(terminal, answer.data(), answer.size()) > 0;
    }
  }
  int status = 0;
  waitpid(pid, &status, 0);
  close(terminal);
  result.exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
  return result;
}

TEST_F(CliOutputTest, ARemovalThatHurtsIsToldAndAskedForOnATerminal) {
  cluster_.StartAll();
  const auto client = cluster_.MakeClient();
  FakeBroker broker(*client, 1);
  ASSERT_TRUE(broker.Register() && broker.BecomeUnfenced());
  ASSERT_EQ(Shell("ctl topic create t --partitions 2").exit_code, 0);
  const std::vector<std::string> remove = {Cluster::BinaryPath("kvorumctl"),
                                           "--endpoints",
                                           cluster_.endpoints(),
                                           "broker",
                                           "unregister",
                                           "1"};

  const CommandResult refused = RunOnTerminal(remove, "n\n");
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_THAT(refused.output, HasSubstr("is active and"));
  EXPECT_THAT(refused.output, HasSubstr("replicas of 2 partitions"));
  EXPECT_EQ(Shell("ctl broker get 1").exit_code, 0) << "it is still there";

  const CommandResult agreed = RunOnTerminal(remove, "y\n");
  EXPECT_EQ(agreed.exit_code, 0) << agreed.output;
  EXPECT_THAT(agreed.output, HasSubstr("unregistered broker 1"));

  ASSERT_TRUE(broker.Register() && broker.BecomeUnfenced());
  const CommandResult script = Shell("ctl broker unregister 1");
  EXPECT_EQ(script.exit_code, 0);
  EXPECT_THAT(script.output, HasSubstr("replicas of 2 partitions"));
  EXPECT_THAT(script.output, Not(HasSubstr("[y/N]"))) << "nobody is there to answer";
}

TEST(DevTest, WhatItSuggestsWorks) {
  const TemporaryDirectory directory("kvorum-dev-test");
  const std::string log = directory.path() + "/log";
  Process dev({Cluster::BinaryPath("kvorumd"), "dev", "--client-listener", "0.0.0.0:0",
               "--controller-listener", "127.0.0.1:0", "--http-listener", "off"},
              log);
  ASSERT_TRUE(Eventually([&] { return Contains(ReadFile(log), "Stop with Ctrl-C"); }));
  std::istringstream lines(ReadFile(log));
  int count = 0;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("  kvorumctl ") && !line.ends_with(" watch")) {
      const std::string command = line.substr(std::string("  kvorumctl").size());
      const CommandResult result =
          RunCommand({"bash", "-c", Cluster::BinaryPath("kvorumctl") + command});
      EXPECT_EQ(result.exit_code, 0) << line << "\n" << result.output;
      ++count;
    }
  }
  EXPECT_GE(count, 2) << ReadFile(log);
  dev.Signal(SIGTERM);
  EXPECT_EQ(dev.Wait(), 0);
}

}  // namespace
}  // namespace kvorum::testing
