// Subscribers of a controller that has lost its quorum, before and after a recovery.

#include <gmock/gmock.h>
#include <grpcpp/client_context.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "kvorum/v1/stream.grpc.pb.h"
#include "tests/integration/live_broker.h"
#include "tests/integration/raw_call.h"
#include "tests/integration/test_util.h"

namespace kvorum::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using Case = v1::MetadataUpdate;

constexpr int kRecovered = 0;
constexpr int kStale = 1;
constexpr int kLost = 2;

class StaleControllerTest : public ::testing::Test {
 protected:
  struct Stream {
    std::vector<Case::UpdateCase> updates;
    grpc::Status status;
  };

  Stream ReadNewStream() const {
    const auto stub = v1::MetadataStreamService::NewStub(MakeRawChannel(cluster_.endpoint(kStale)));
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kPatience);
    const auto reader = stub->Subscribe(&context, {});
    Stream stream;
    for (v1::SubscribeResponse response; reader->Read(&response);) {
      for (const v1::MetadataUpdate& update : response.updates()) {
        stream.updates.push_back(update.update_case());
      }
    }
    stream.status = reader->Finish();
    return stream;
  }

  CommandResult AskStaleNode(std::vector<std::string> args) const {
    args.insert(args.begin(), {Cluster::BinaryPath("kvorumctl"), "--timeout", "5s", "--endpoints",
                               cluster_.endpoint(kStale)});
    return RunCommand(args);
  }

  Cluster cluster_{QuietOptions()};
};

TEST_F(StaleControllerTest, ServesItsStateDuringAnOutageAndNothingAfterARecovery) {
  cluster_.StartAll();
  ASSERT_TRUE(PutUntilAcknowledged(*cluster_.MakeClient(), "key", "old").ok());
  ASSERT_TRUE(AwaitConvergence(cluster_).has_value());
  LiveBroker broker(cluster_, 1, kStale);
  ASSERT_TRUE(broker.Start());
  ASSERT_EQ(broker.watcher().endpoint, cluster_.endpoint(kStale));

  cluster_.Kill(kLost);
  cluster_.Kill(kRecovered);
  const int64_t streams = broker.watcher().stream_count;
  ASSERT_TRUE(Eventually([&] { return broker.watcher().stream_count >= streams + 2; }));
  EXPECT_EQ(broker.watcher().counters.snapshots, 1) << "the broker must keep its state";
  const Stream stale = ReadNewStream();
  ASSERT_THAT(stale.updates, ::testing::Contains(Case::kSnapshotEnd));
  EXPECT_THAT(stale.updates, Not(::testing::Contains(Case::kBookmark)));
  EXPECT_EQ(stale.updates.back(), Case::kGoAway);
  EXPECT_EQ(AskStaleNode({"history", "--local"}).exit_code, 0);
  const std::string backup = cluster_.path() + "/backup";
  EXPECT_EQ(AskStaleNode({"backup", "save", backup, "--stale"}).exit_code, 0);

  const CommandResult recovery =
      RunCommand({Cluster::BinaryPath("kvorumd"), "recover", "apply", "--data-dir",
                  cluster_.data_dir(kRecovered), "--yes-lose-data"});
  ASSERT_EQ(recovery.exit_code, 0) << recovery.output;
  cluster_.Start(kRecovered);
  const auto written = PutUntilAcknowledged(*cluster_.MakeClient(), "key", "new");
  ASSERT_TRUE(written.ok());
  const v1::Position target = written->header().applied();
  EXPECT_TRUE(Eventually([&] {
    const v1::Position at = broker.watcher().position.value_or(v1::Position());
    return at.generation() == target.generation() && at.offset() >= target.offset();
  }));
  ASSERT_TRUE(Eventually([&] { return ReadNewStream().updates.empty(); }));
  EXPECT_THAT(ReadNewStream().status.error_message(), HasSubstr("generation"));
  EXPECT_THAT(AskStaleNode({"history", "--local"}).output, HasSubstr("after a recovery"));
  EXPECT_NE(AskStaleNode({"backup", "save", backup + "2", "--stale"}).exit_code, 0);
  const std::string both = cluster_.endpoint(kRecovered) + "," + cluster_.endpoint(kStale);
  EXPECT_THAT(RunCommand({Cluster::BinaryPath("kvorumctl"), "--endpoints", both, "status"}).output,
              HasSubstr("not of the leader's generation"));
}

}  // namespace
}  // namespace kvorum::testing
