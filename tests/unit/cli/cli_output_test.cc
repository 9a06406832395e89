// Tests the output of kvorumctl. Untrusted text cannot inject terminal escapes or new lines, JSON
// is valid, a truncated list is marked as such, and a failed write is an error.

#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>
#include <gtest/gtest.h>

#include <sstream>

#include "client/cli/cli.h"
#include "tests/unit/client/fake_controller.h"
#include "tests/unit/client/hostile_controller.h"

namespace kvorum::client::cli {
namespace {

using client::testing::At;
using client::testing::FakeController;
using client::testing::FakeStream;
using client::testing::HostileController;
using ::testing::HasSubstr;
using ::testing::Not;

using Args = std::vector<std::string>;

struct Said {
  ExitCode exit_code;
  std::string out;
  std::string err;
};

Said Say(const std::string& endpoint, Args args) {
  args.insert(args.begin(), {"--endpoints", endpoint});
  std::ostringstream out;
  std::ostringstream err;
  const ExitCode exit_code = RunCli(args, out, err);
  return {exit_code, out.str(), err.str()};
}

// One command of each kind that prints a server response.
const std::vector<Args> kCommands = {
    {"status"},
    {"quorum", "describe"},
    {"cluster", "describe"},
    {"cluster", "init"},
    {"snapshot", "make"},
    {"broker", "list"},
    {"broker", "lag"},
    {"broker", "get", "1"},
    {"broker", "drain", "1"},
    {"broker", "undrain", "1"},
    {"broker", "unregister", "1"},
    {"topic", "list"},
    {"topic", "get", "t"},
    {"topic", "create", "t", "--explain"},
    {"topic", "delete", "t"},
    {"topic", "grow", "t", "--partitions", "2"},
    {"partition", "list"},
    {"partition", "reassignments"},
    {"partition", "elect", "--topic", "t"},
    {"partition", "reassign", "t:0=1"},
    {"entry", "get", "k"},
    {"entry", "get", "k", "other", "--stats"},
    {"entry", "list"},
    {"entry", "list", "--delimiter", "/", "--stats"},
    {"entry", "namespaces"},
    {"entry", "limit"},
    {"--wait", "applied", "entry", "put", "k", "v"},
    {"entry", "delete", "k"},
    {"config", "get", "--topic", "t", "--all", "--documentation"},
    {"config", "set", "--topic", "t", "a=b"},
    {"quota", "list"},
    {"quota", "set", "--user", "u", "a=1"},
    {"acl", "list"},
    {"acl", "delete", "--yes"},
    {"credential", "list"},
    {"credential", "delete", "u"},
    {"feature", "list"},
    {"feature", "downgrade", "f=1"},
};

class HostileTextTest : public ::testing::TestWithParam<int> {
 protected:
  // Sets a short timeout, because some responses make the command continue until it expires.
  Said Ask(Args args) const {
    args.insert(args.begin(), {"--timeout", "1s"});
    return Say(server_.endpoint(), args);
  }

  HostileController server_{GetParam()};
};

TEST_P(HostileTextTest, BeginsNoLineAndGivesNoOrders) {
  size_t shown_count = 0;
  for (const Args& args : kCommands) {
    const Said said = Ask(args);
    const std::string all = "\n" + said.out + said.err;
    const std::string shown = fmt::format("{}", fmt::join(args, " "));
    EXPECT_NE(all, "\n") << shown;
    EXPECT_THAT(all, Not(HasSubstr("\nFORGED"))) << shown;
    for (const char* order : {"\x1b", "\x07", "\r", "\x7f", "\xc2\x9b", "\xe2\x80\xae"}) {
      EXPECT_THAT(all, Not(HasSubstr(order))) << shown;
    }
    shown_count += all.find("\\x0aFORGED \\x1b[2K") == std::string::npos ? 0 : 1;
  }
  EXPECT_GT(shown_count, kCommands.size() / 2) << "the text itself is there";
}

TEST_P(HostileTextTest, IsAStringInJson) {
  for (Args args : kCommands) {
    args.insert(args.begin(), {"--output", "json"});
    std::istringstream lines(Ask(args).out);
    std::string document;
    for (std::string line; std::getline(lines, line);) {
      document += line + "\n";
      google::protobuf::Struct parsed;
      if (google::protobuf::util::JsonStringToMessage(document, &parsed).ok()) {
        document.clear();
      }
    }
    EXPECT_EQ(document, "") << fmt::format("{}", fmt::join(args, " "));
  }
}

INSTANTIATE_TEST_SUITE_P(Variants, HostileTextTest, ::testing::Range(0, 4));

TEST(CliOutputTest, ShowsAServersErrorOnOneLine) {
  FakeController server;
  server.on_put = [](const auto&, auto&) {
    return grpc::Status(grpc::StatusCode::INVALID_ARGUMENT, "no\nerror: \x1b[2Kyes");
  };
  EXPECT_EQ(Say(server.endpoint(), {"entry", "put", "k", "v"}).err,
            "error: no\\x0aerror: \\x1b[2Kyes\n");
}

TEST(CliOutputTest, AlignsColumnsByWhatIsSeen) {
  FakeController server;
  server.on_get = [](const auto&, v1::GetEntryResponse& response) {
    response.mutable_entry()->set_key("größe");
    response.mutable_entry()->set_value("Grüße 世界");
    return grpc::Status::OK;
  };
  EXPECT_EQ(Say(server.endpoint(), {"entry", "get", "größe"}).out,
            "KEY    VERSION  VALUE\n"
            "größe        0  \"Grüße 世界\"\n");
}

TEST(CliOutputTest, SaysThatAListGoesOn) {
  FakeController server;
  server.on_list_topics = [](const v1::ListTopicsRequest& request,
                             v1::ListTopicsResponse& response) {
    for (int i = 0; i < request.page().page_size(); ++i) {
      response.add_topics()->set_name("t");
    }
    response.mutable_page()->set_next_page_token("more");
    return grpc::Status::OK;
  };
  for (const char* format : {"table", "json"}) {
    const Said said = Say(server.endpoint(), {"-o", format, "topic", "list", "--limit", "3"});
    EXPECT_EQ(said.exit_code, ExitCode::kOk);
    EXPECT_THAT(said.err, HasSubstr("is truncated")) << format;
  }
}

TEST(CliOutputTest, FailsIfNobodyGetsWhatItSays) {
  std::ostream full(nullptr);  // every write fails
  std::ostringstream err;
  EXPECT_EQ(RunCli({"version"}, full, err), ExitCode::kFailed);
  EXPECT_THAT(err.str(), HasSubstr("the output cannot be written"));
  full.clear();
  EXPECT_EQ(RunCli({"--help"}, full, err), ExitCode::kFailed);
}

TEST(CliOutputTest, RefusesWhatNoControllerTakesAndSaysTheLimit) {
  FakeController server;
  const Said said =
      Say(server.endpoint(), {"entry", "put", "k", std::string(kMaxRequestBytes + 1, 'v')});
  EXPECT_EQ(said.exit_code, ExitCode::kFailed);
  EXPECT_THAT(said.err, HasSubstr("1000000"));
  EXPECT_THAT(said.err, Not(HasSubstr("may or may not")));
  EXPECT_EQ(server.call_count(), 0);
}

TEST(WatchTest, SaysThatNobodyStreamsAndGivesUp) {
  FakeController server;
  server.on_subscribe = [](const v1::SubscribeRequest&, FakeStream& stream) {
    stream.SendHello(At(10, 3), /*snapshot_follows=*/true);
    stream.SendSnapshot({}, At(10, 3));
    return grpc::Status(grpc::StatusCode::UNAVAILABLE, "that was all");
  };
  std::ostringstream out;
  std::ostringstream err;
  std::thread killer([&] {
    EXPECT_TRUE(client::testing::Eventually([&] { return server.call_count() > 0; }));
    server.Stop();
  });
  const ExitCode exit_code =
      RunCli({"--endpoints", server.endpoint(), "--timeout", "1500ms", "watch"}, out, err);
  killer.join();
  EXPECT_EQ(exit_code, ExitCode::kUnavailable);
  EXPECT_THAT(err.str(), HasSubstr("no stream is open, retrying for 1500ms: "));
  EXPECT_THAT(err.str(), HasSubstr("error: no stream within the timeout: "));
}

TEST(WatchTest, EndsByTheClock) {
  FakeController server;
  server.on_subscribe = [](const v1::SubscribeRequest&, FakeStream& stream) {
    stream.SendHello(At(10, 3), /*snapshot_follows=*/true);
    stream.SendSnapshot({}, At(10, 3));
    stream.WaitForCancel();
    return grpc::Status::OK;
  };
  const Said said = Say(server.endpoint(), {"watch", "--for", "2s"});
  EXPECT_EQ(said.exit_code, ExitCode::kOk) << said.err;
  EXPECT_THAT(said.out, HasSubstr("snapshot-end"));
  server.Stop();
  EXPECT_EQ(Say(server.endpoint(), {"watch", "--for", "300ms"}).exit_code, ExitCode::kUnavailable)
      << "nothing was watched";
  EXPECT_EQ(Say(server.endpoint(), {"watch", "--for", "soon"}).exit_code, ExitCode::kUsage);
}

}  // namespace
}  // namespace kvorum::client::cli
