// Tests a lost disk that is replaced by an empty one with the same identity.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <grpcpp/client_context.h>
#include <gtest/gtest.h>

#include "kvorum/v1/cluster.grpc.pb.h"
#include "tests/integration/raw_call.h"
#include "tests/integration/test_util.h"

namespace kvorum::testing {
namespace {

using ::testing::HasSubstr;

class LostDiskTest : public ::testing::Test {
 protected:
  LostDiskTest() : cluster_(QuietOptions()) {}

  v1::DescribeNodeResponse DescribeSelf(int index) {
    const RawAnswer answer = Call(MakeRawChannel(cluster_.endpoint(index)),
                                  {"kvorum.v1.ClusterService/DescribeNode", ""});
    v1::DescribeNodeResponse response;
    return answer.status.ok() && response.ParseFromString(answer.bytes)
               ? response
               : v1::DescribeNodeResponse();
  }

  bool AwaitBirth(int index, v1::BirthState state) {
    return Eventually([&] { return DescribeSelf(index).birth() == state; });
  }

  std::string Get(int index, const std::string& path) {
    return RunCommand({"curl", "-sS", "-m", "5", "-w", "\n%{http_code}",
                       fmt::format("http://{}{}", cluster_.http_endpoint(index), path)})
        .output;
  }
  std::string Readiness(int index) { return Get(index, "/readyz"); }

  Cluster cluster_;
};

TEST_F(LostDiskTest, WhoForgotNeitherVotesNorCountsAndSaysSo) {
  cluster_.StartAll();
  ASSERT_TRUE(AwaitConvergence(cluster_).has_value());
  cluster_.Kill(1);
  ASSERT_TRUE(PutUntilAcknowledged(*cluster_.MakeClient(), "precious", "1").ok());
  cluster_.Kill(2);
  cluster_.Kill(0);

  // The second controller never had the write and the third loses its disk, so neither has it.
  cluster_.FormatAlike(2);
  cluster_.Start(1);
  cluster_.Start(2);
  ASSERT_TRUE(AwaitBirth(2, v1::BIRTH_STATE_FORGOTTEN)) << cluster_.ReadLog(2);
  EXPECT_TRUE(Eventually([&] { return Contains(cluster_.ReadLog(1), "node 3 has an empty"); }))
      << cluster_.ReadLog(1);
  EXPECT_EQ(cluster_.WaitForLeader(milliseconds(3000)), -1) << "nobody may lead";
  EXPECT_TRUE(cluster_.process(2).is_running());
  EXPECT_THAT(Readiness(2), HasSubstr("replace-disk --node-id 3"));
  EXPECT_THAT(Readiness(2), HasSubstr("\n503"));
  EXPECT_THAT(Get(2, "/metrics"), HasSubstr("\nkvorum_disk_state{state=\"forgotten\"} 1\n"));
  EXPECT_THAT(cluster_.ReadLog(2), HasSubstr("replace-disk --node-id 3"));
  const CommandResult shown = RunCommand({Cluster::BinaryPath("kvorumctl"), "--endpoints",
                                          cluster_.endpoint(2), "cluster", "describe"});
  EXPECT_THAT(shown.output, HasSubstr("data lost"));
  EXPECT_THAT(shown.output, HasSubstr("replace-disk --node-id 3"));

  // Restart the controller that has the write.
  cluster_.Start(0);
  ASSERT_GE(cluster_.WaitForLeader(), 0);
  EXPECT_EQ(ListAll(*cluster_.MakeClient()), (Entries{{"precious", "1"}}));

  EXPECT_TRUE(Eventually([&] {
    const auto seen = cluster_.Describe(cluster_.WaitForLeader());
    return seen.has_value() && seen->voters(2).disk() == v1::DISK_STATE_FORGOTTEN;
  })) << "the others show it";

  // A restart does not clear the data-lost state.
  cluster_.Kill(2);
  cluster_.Start(2);
  ASSERT_TRUE(AwaitBirth(2, v1::BIRTH_STATE_FORGOTTEN)) << cluster_.ReadLog(2);
  EXPECT_TRUE(PutUntilAcknowledged(*cluster_.MakeClient(), "after", "1").ok());
}

TEST_F(LostDiskTest, TwoReformattedDisksWaitForTheThird) {
  cluster_.StartAll();
  ASSERT_TRUE(AwaitConvergence(cluster_).has_value());
  for (const int index : {0, 1, 2}) {
    cluster_.Kill(index);
  }
  for (const int index : {0, 1}) {
    cluster_.FormatAlike(index);
    cluster_.Start(index);
  }
  // This is longer than a directory waits for an unreachable voter.
  EXPECT_EQ(cluster_.WaitForLeader(milliseconds(13'000)), -1) << cluster_.ReadLog(0);
  EXPECT_TRUE(AwaitBirth(0, v1::BIRTH_STATE_UNBORN)) << cluster_.ReadLog(0);
  EXPECT_THAT(Readiness(0), HasSubstr("still waiting for: 3"));

  cluster_.Start(2);
  for (const int index : {0, 1}) {
    EXPECT_TRUE(AwaitBirth(index, v1::BIRTH_STATE_FORGOTTEN)) << cluster_.ReadLog(index);
  }
}

}  // namespace
}  // namespace kvorum::testing
