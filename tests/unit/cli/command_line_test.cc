#include "client/flags/command_line.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>

#include "client/cli/cli.h"
#include "tests/unit/client/fake_controller.h"

namespace kvorum::client::cli {
namespace {

using client::testing::FakeController;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

using Args = std::vector<std::string>;

// Returns the error message for an invalid command line.
std::string Complaint(const Args& args) {
  std::ostringstream out;
  std::ostringstream err;
  EXPECT_EQ(RunCli(args, out, err), ExitCode::kUsage) << ::testing::PrintToString(args);
  return err.str();
}

TEST(CommandLineTest, NamesWhatItDoesNotKnowAndTheNearestThatItDoes) {
  EXPECT_THAT(Complaint({"topics", "list"}), HasSubstr("command: topics; did you mean topic?"));
  EXPECT_THAT(Complaint({"topic", "ls"}), HasSubstr("topic ls; did you mean topic list?"));
  EXPECT_THAT(Complaint({"topic", "rm", "t"}), HasSubstr("did you mean topic delete?"));
  EXPECT_THAT(Complaint({"broker", "explode"}), HasSubstr("there are list, lag, drain, get"));
  EXPECT_THAT(Complaint({"topic", "create", "t", "--partition", "3"}),
              HasSubstr("flag: --partition; did you mean --partitions?"));
  EXPECT_THAT(Complaint({"topic", "create", "--nmae", "t"}), HasSubstr("unknown flag: --nmae"));
  EXPECT_THAT(Complaint({"topic", "list", "--timeot=5s"}), HasSubstr("did you mean --timeout?"));
  EXPECT_THAT(Complaint({"--status"}), HasSubstr("did you mean status?"));
  EXPECT_THAT(Complaint({"top\x1b[2Kic"}), HasSubstr(R"(top\x1b[2Kic)"));
}

TEST(CommandLineTest, NamesTheNumbersThatItTakes) {
  for (const char* number : {"0", "-1", "1.5", "three", "99999999999", ""}) {
    EXPECT_THAT(Complaint({"topic", "create", "t", "--partitions", number}),
                HasSubstr("is not a whole number from 1 to 2147483647"));
  }
}

TEST(CommandLineTest, TakesOptionsAndNamesInAnyOrder) {
  FakeController server;
  v1::NewTopic asked;
  server.on_create_topics = [&asked](const v1::CreateTopicsRequest& request, auto&) {
    asked = request.topics(0);
    return grpc::Status::OK;
  };
  for (const Args& args : std::vector<Args>{
           {"topic", "create", "t", "--config", "a=1", "--config", "b=2", "--partitions", "3"},
           {"topic", "create", "t", "--config", "a=1", "b=2", "--partitions", "3"},
           {"topic", "create", "--config", "a=1", "--config", "b=2", "t", "--partitions", "3"},
           {"topic", "create", "--config", "a=1", "b=2", "t", "--partitions", "3"},
           {"topic", "create", "--partitions=3", "--config=a=1", "--config=b=2", "t"}}) {
    asked.Clear();
    std::ostringstream out;
    std::ostringstream err;
    Args all = args;
    all.insert(all.end(), {"--endpoints", server.endpoint()});
    EXPECT_EQ(RunCli(all, out, err), ExitCode::kOk) << err.str();
    EXPECT_EQ(asked.name(), "t");
    EXPECT_EQ(asked.partition_count(), 3);
    ASSERT_EQ(asked.configs_size(), 2) << ::testing::PrintToString(args);
    EXPECT_EQ(asked.configs(1).name(), "b");
  }
}

TEST(CommandLineTest, KeepsValuesAsTheyAreTyped) {
  FakeController server;
  v1::PutEntryRequest asked;
  server.on_put = [&asked](const v1::PutEntryRequest& request, auto&) {
    asked = request;
    return grpc::Status::OK;
  };
  const auto put = [&](Args args) {
    asked.Clear();
    args.insert(args.begin(), {"--endpoints", server.endpoint(), "entry", "put"});
    std::ostringstream out;
    std::ostringstream err;
    EXPECT_EQ(RunCli(args, out, err), ExitCode::kOk) << err.str();
    return Args{asked.key(), asked.value(), asked.namespace_()};
  };
  for (const char* value :
       {"++", "-5", "-", "+", "%%", "{}", "[a,b]", "[[]]", "a=b", "list", "", " "}) {
    EXPECT_THAT(put({"k", value}), ElementsAre("k", value, ""));
  }
  EXPECT_THAT(put({"--namespace=[[aa]]", "k", "v"}), ElementsAre("k", "v", "[[aa]]"));
  EXPECT_THAT(put({"k", "--", "--x"}), ElementsAre("k", "--x", ""));
  EXPECT_THAT(put({"k", "--", "++"}), ElementsAre("k", "++", ""));
  EXPECT_THAT(put({"--namespace=", "k", "v"}), ElementsAre("k", "v", ""));
  EXPECT_THAT(put({"--namespace", "++", "k", "v"}), ElementsAre("k", "v", "++"));
  EXPECT_THAT(Complaint({"entry", "put", "k", "--"}), HasSubstr("no value follows"));
  EXPECT_THAT(Complaint({"entry", "put", "k", "--x"}), HasSubstr("after \"--\""));
}

}  // namespace
}  // namespace kvorum::client::cli
