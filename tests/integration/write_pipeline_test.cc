// Tests PipelineService through its stub, and ControllerClient with concurrent calls.

#include <fmt/format.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <atomic>
#include <csignal>
#include <map>
#include <thread>
#include <vector>

#include "kvorum/v1/pipeline.grpc.pb.h"
#include "tests/integration/fake_broker.h"
#include "tests/integration/raw_call.h"
#include "tests/integration/test_util.h"

namespace kvorum::testing {
namespace {

class OpenPipeline {
 public:
  OpenPipeline(const Cluster& cluster, int node)
      : stub_(MakeRawChannel(cluster.endpoint(node), cluster.credentials())),
        call_(stub_.Write(&context_)) {}
  ~OpenPipeline() { context_.TryCancel(); }

  bool Send(const std::string& text) {
    v1::WriteRequest request;
    EXPECT_TRUE(request.ParseFromString(RequestFromText("kvorum.v1.PipelineService/Write", text)));
    return call_->Write(request);
  }
  // Returns the results by tag. Returns fewer than requested if the call ends.
  std::multimap<uint64_t, v1::PipelinedResult> Receive(size_t count) {
    std::multimap<uint64_t, v1::PipelinedResult> results;
    for (v1::WriteResponse response; results.size() < count && call_->Read(&response);) {
      for (const v1::PipelinedResult& result : response.results()) {
        results.emplace(result.tag(), result);
      }
    }
    return results;
  }
  grpc::ClientReaderWriter<v1::WriteRequest, v1::WriteResponse>& call() { return *call_; }

 private:
  v1::PipelineService::Stub stub_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientReaderWriter<v1::WriteRequest, v1::WriteResponse>> call_;
};

client::CallError FailureOf(const v1::PipelinedResult& result) {
  const auto& failure = result.failure();
  return client::ParseStatus(
      {static_cast<grpc::StatusCode>(failure.code()), failure.message(), failure.details()});
}

class WritePipelineTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.StartAll();
    leader_ = cluster_.WaitForLeader();
    ASSERT_GE(leader_, 0);
  }

  Cluster cluster_;
  int leader_ = -1;
};

TEST_F(WritePipelineTest, WritesArePlannedInOrderAndEachHasItsOwnResult) {
  OpenPipeline pipeline(cluster_, leader_);
  const std::string once =
      "put_entry { key: 'a' value: '1' expected_version: 0 "
      "options { request_id: '6f6f3a1c-2f0d-4a53-9a55-0f0a4d1f2b01' } }";
  pipeline.Send(fmt::format("writes {{ tag: 1 {0} }} writes {{ tag: 2 {0} }}", once));
  pipeline.Send("");
  pipeline.Send(
      "writes { tag: 3 put_entry { key: 'a' expected_version: 0 } } writes { tag: 4 } "
      "writes { tag: 5 commit { operations { put_entry { key: 'b' } } } } "
      "writes { tag: 6 delete_entry { key: 'b' } }");
  pipeline.call().WritesDone();
  const auto results = pipeline.Receive(7);
  EXPECT_TRUE(pipeline.call().Finish().ok());
  ASSERT_EQ(results.size(), 6U);
  const auto of = [&](uint64_t tag) { return results.find(tag)->second; };
  EXPECT_GT(of(1).put_entry().version(), 0);
  EXPECT_EQ(of(2).put_entry().version(), of(1).put_entry().version());
  EXPECT_EQ(FailureOf(of(3)).reason, v1::INVALID_UPDATE_VERSION);
  EXPECT_EQ(FailureOf(of(4)).reason, v1::INVALID_REQUEST);
  EXPECT_EQ(of(5).commit().results_size(), 1);
  EXPECT_TRUE(of(6).has_delete_entry());
  EXPECT_EQ(ListAll(*cluster_.MakeClient()), (Entries{{"a", "1"}}));
}

TEST_F(WritePipelineTest, MoreThanItKeepsOpenIsTakenInOrder) {
  constexpr int kMessages = 12;
  OpenPipeline pipeline(cluster_, leader_);
  const std::jthread sender([&] {
    for (int message = 0, tag = 0; message < kMessages; ++message) {
      std::string text;
      for (int i = 0; i < 1000; ++i) {
        text += fmt::format("writes {{ tag: {} put_entry {{ key: 'k' }} }}", ++tag);
      }
      pipeline.Send(text);
    }
  });
  const auto results = pipeline.Receive(size_t{kMessages} * 1000);
  ASSERT_EQ(results.size(), size_t{kMessages} * 1000);
  int64_t version = 0;
  for (const auto& [tag, result] : results) {
    ASSERT_GT(result.put_entry().version(), version) << result.ShortDebugString();
    version = result.put_entry().version();
  }
}

TEST_F(WritePipelineTest, AMessageOverTheLimitEndsTheCallAfterTheResultsBeforeIt) {
  OpenPipeline pipeline(cluster_, leader_);
  pipeline.Send("writes { put_entry { key: 'taken' } }");
  pipeline.Send(Repeat("writes { put_entry { key: 'refused' } }", 1001));
  EXPECT_EQ(pipeline.Receive(2).size(), 1U);
  EXPECT_EQ(client::ParseStatus(pipeline.call().Finish()).reason, v1::INVALID_REQUEST);
  EXPECT_EQ(ListAll(*cluster_.MakeClient()), (Entries{{"taken", ""}}));
}

TEST_F(WritePipelineTest, AFollowerNamesTheLeaderInEachResult) {
  ASSERT_TRUE(AwaitConvergence(cluster_).has_value());
  OpenPipeline pipeline(cluster_, (leader_ + 1) % 3);
  pipeline.Send("writes { put_entry { key: 'k' } }");
  const auto results = pipeline.Receive(1);
  ASSERT_EQ(results.size(), 1U);
  EXPECT_EQ(FailureOf(results.begin()->second).leader_endpoint, cluster_.endpoint(leader_));
}

TEST_F(WritePipelineTest, AWriteThatWaitsHoldsUpNeitherOthersNorAStop) {
  const auto client = cluster_.MakeClient();
  FakeBroker silent(*client, 1);
  ASSERT_TRUE(silent.Register() && silent.BecomeUnfenced());
  OpenPipeline pipeline(cluster_, leader_);
  std::string waiting_put;
  ASSERT_TRUE(
      google::protobuf::TextFormat::PrintToString(WaitingPut("k", seconds(20)), &waiting_put));
  pipeline.Send(
      fmt::format("writes {{ tag: 1 put_entry {{ {0} }} }} "
                  "writes {{ tag: 2 timeout_ms: 500 put_entry {{ {0} }} }} "
                  "writes {{ tag: 3 put_entry {{ key: 'k' }} }}",
                  waiting_put));
  const auto results = pipeline.Receive(2);
  EXPECT_EQ(results.size(), 2U);
  EXPECT_FALSE(results.contains(1));
  EXPECT_EQ(cluster_.Stop(leader_), 0);
}

// A write that was applied twice would be rejected, because its key would already exist.
TEST_F(WritePipelineTest, ThreadsOfOneClientWriteExactlyOnceThroughDeadAndFrozenLeaders) {
  const auto client = cluster_.MakeClient(seconds(30));
  std::atomic<size_t> begun = 0;
  std::vector<std::jthread> writers(16);
  for (std::jthread& writer : writers) {
    writer = std::jthread([&](const std::stop_token& stop) {
      while (!stop.stop_requested()) {
        v1::PutEntryRequest put = MakePut(fmt::format("k{}", begun++), "v");
        put.set_expected_version(0);
        const auto answer = client->PutEntry(put);
        ASSERT_TRUE(answer.ok()) << client::ToText(answer.error());
      }
    });
  }
  const auto goes_on = [&] { return Eventually([&, goal = begun + 500] { return begun > goal; }); };
  ASSERT_TRUE(goes_on());
  cluster_.Kill(leader_);
  ASSERT_TRUE(goes_on());
  cluster_.Start(leader_);
  const int frozen = cluster_.WaitForLeader();
  cluster_.process(frozen).Signal(SIGSTOP);
  ASSERT_TRUE(goes_on());
  cluster_.process(frozen).Signal(SIGCONT);
  writers.clear();
  EXPECT_EQ(ListAll(*client).size(), begun);
  // The call is counted when it ends, which happens automatically once it is idle.
  const std::string metrics = cluster_.http_endpoint(cluster_.WaitForLeader()) + "/metrics";
  EXPECT_TRUE(Eventually([&] {
    return Contains(RunCommand({"curl", "-s", "--noproxy", "*", metrics}).output,
                    "PipelineService/Write");
  }));
}

}  // namespace
}  // namespace kvorum::testing
