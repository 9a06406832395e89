// `kvorumctl acl` against a secured controller, with calls that are already open.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <grpcpp/create_channel.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "kvorum/v1/maintenance.grpc.pb.h"
#include "kvorum/v1/stream.grpc.pb.h"
#include "tests/integration/test_util.h"
#include "tests/support/test_authority.h"

namespace kvorum::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class BlockTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.StartAll();
    ASSERT_GE(cluster_.WaitForLeader(), 0) << cluster_.ReadLog(0);
    Ctl({"acl", "create", "--principal", "User:bob", "--operation", "all", "--resource-type",
         "cluster", "--name", "kafka-cluster"});
  }
  // Runs kvorumctl as the super-user and returns its output.
  std::string Ctl(std::vector<std::string> args, int exit_code = 0) const {
    args.insert(args.begin(),
                {Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster_.endpoints()});
    const CommandResult result = RunCommand(args);
    EXPECT_EQ(result.exit_code, exit_code) << result.output;
    return result.output;
  }
  // The fixed flow control window keeps an unread download from finishing.
  std::shared_ptr<grpc::Channel> ConnectAsBob() const {
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
    arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
    return grpc::CreateCustomChannel(
        cluster_.endpoint(0), ChannelCredentialsOf(cluster_.authority().Give("bob")), arguments);
  }
  // Blocks the caller after the first message, and returns how the call ends.
  template <typename Response>
  grpc::Status BlockWhileReading(grpc::ClientReader<Response>& reader) const {
    Response response;
    EXPECT_TRUE(reader.Read(&response));
    Ctl({"acl", "block", "User:bob"});
    while (reader.Read(&response)) {
    }
    return reader.Finish();
  }

  Cluster cluster_{{.controllers = 1, .is_secure = true}};
};

TEST_F(BlockTest, EndsAnOpenStream) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kPatience);
  const auto stub = v1::MetadataStreamService::NewStub(ConnectAsBob());
  v1::SubscribeRequest request;
  request.mutable_filter()->add_kinds("feature_level");  // needs no permission
  const grpc::Status status = BlockWhileReading(*stub->Subscribe(&context, request));
  EXPECT_EQ(status.error_code(), grpc::StatusCode::PERMISSION_DENIED);
  EXPECT_THAT(status.error_message(), HasSubstr("is blocked"));
}

TEST_F(BlockTest, EndsAnOpenDownload) {
  const auto client = cluster_.MakeClient();
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(
        PutUntilAcknowledged(*client, fmt::format("k{}", i), std::string(65'536, 'v')).ok());
  }
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kPatience);
  const auto stub = v1::MaintenanceService::NewStub(ConnectAsBob());
  const grpc::Status status = BlockWhileReading(*stub->DownloadBackup(&context, {}));
  EXPECT_EQ(status.error_code(), grpc::StatusCode::PERMISSION_DENIED) << status.error_message();
}

TEST_F(BlockTest, IsListedAuditedAndUndoneForOnePrincipal) {
  EXPECT_THAT(Ctl({"acl", "block", "User:admin"}, 1), HasSubstr("super-user"));
  EXPECT_THAT(Ctl({"acl", "block", "User:controller-1"}, 1), HasSubstr("is a controller"));
  EXPECT_THAT(Ctl({"acl", "block", "user:bob"}, 1), HasSubstr("use 'User:bob'"));
  for (const char* principal : {"User:bob", "User:carol", "User:dave"}) {
    Ctl({"acl", "block", principal});
  }
  EXPECT_THAT(Ctl({"history", "--kind", "block"}), HasSubstr(R"(block of "User:bob")"));
  EXPECT_THAT(cluster_.ReadLog(0), HasSubstr("set block name=\"User:bob\""));
  EXPECT_THAT(Ctl({"acl", "unblock", "User:bob", "--dry-run"}),
              HasSubstr("would unblock User:bob"));
  EXPECT_THAT(Ctl({"acl", "unblock", "User:carol"}), HasSubstr("unblocked User:carol"));
  EXPECT_THAT(Ctl({"acl", "delete", "--principal", "User:dave", "--permission", "deny", "--yes"}),
              HasSubstr("unblocked User:dave"));
  EXPECT_THAT(Ctl({"acl", "delete", "--permission", "deny", "--yes"}),
              HasSubstr("User:bob is still blocked"));
  cluster_.Kill(0);
  cluster_.Start(0);
  ASSERT_GE(cluster_.WaitForLeader(), 0);
  EXPECT_THAT(Ctl({"acl", "blocked"}),
              AllOf(HasSubstr("User:bob"), Not(HasSubstr("carol")), Not(HasSubstr("dave"))));
}

TEST_F(BlockTest, ADeletionShowsItsAclsAndAUselessHostGetsAWarning) {
  EXPECT_THAT(Ctl({"acl", "create", "--principal", "User:carol", "--operation", "read",
                   "--resource-type", "topic", "--name", "t", "--host", "localhost"}),
              HasSubstr("warning: host 'localhost' matches no client"));
  const auto both = AllOf(HasSubstr("User:bob"), HasSubstr("User:carol"));
  EXPECT_THAT(Ctl({"acl", "delete"}, kUsage), AllOf(both, HasSubstr("--yes")));
  EXPECT_THAT(Ctl({"acl", "delete", "--dry-run"}), AllOf(both, HasSubstr("would delete 2")));
  EXPECT_THAT(Ctl({"acl", "delete", "--yes"}), AllOf(both, HasSubstr("deleted 2")));
}

}  // namespace
}  // namespace kvorum::testing
