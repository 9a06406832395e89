// A handler that blocks must not occupy gRPC's callback threads, which also carry Raft traffic.

#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <list>
#include <memory>
#include <mutex>
#include <string>

#include "server/rpc/waiting_server.h"
#include "tests/support/process.h"

namespace kvorum::rpc {
namespace {

// More than the 16 callback threads that gRPC starts at most.
constexpr int kCalls = 20;
constexpr auto kPatience = std::chrono::seconds(10);

// Blocks in every method until it is released, as a host does while its disk is stalled.
class StalledHost final : public WaitingHost {
 public:
  v1::DescribeNodeResponse Describe() const override { return Stall(v1::DescribeNodeResponse()); }
  absl::Status CheckInitialize(const v1::InitializeRequest& /*request*/) const override {
    return Refusal();
  }
  absl::StatusOr<v1::InitializeResponse> Initialize(
      const v1::InitializeRequest& /*request*/) override {
    return Refusal();
  }
  absl::StatusOr<v1::JoinResponse> Join(const v1::JoinRequest& /*request*/) override {
    return Refusal();
  }
  absl::StatusOr<v1::BirthResponse> Birth(const v1::BirthRequest& /*request*/) override {
    return Refusal();
  }
  absl::Status Refusal() const override { return Stall(absl::AbortedError("released")); }

  template <typename Result>
  Result Stall(Result result) const {
    std::call_once(once_, [this] { entered_.set_value(); });
    released_.wait();
    return result;
  }
  bool AwaitStall() { return stalled_.wait_for(kPatience) == std::future_status::ready; }
  void Release() { release_.set_value(); }

 private:
  mutable std::once_flag once_;
  mutable std::promise<void> entered_;
  std::future<void> stalled_ = entered_.get_future();
  std::promise<void> release_;
  const std::shared_future<void> released_ = release_.get_future().share();
};

// One call. It uses a completion queue, so the client needs no callback thread.
class PendingCall {
 public:
  PendingCall(grpc::GenericStub& stub, const std::string& method, const std::string& request) {
    context_.set_deadline(std::chrono::system_clock::now() + kPatience);
    const grpc::Slice slice(request);
    call_ = stub.PrepareUnaryCall(&context_, method, grpc::ByteBuffer(&slice, 1), &queue_);
    call_->StartCall();
    call_->Finish(&response_, &status_, this);
  }

  grpc::StatusCode Await() {
    void* tag = nullptr;
    bool ok = false;
    queue_.Next(&tag, &ok);
    return status_.error_code();
  }

 private:
  grpc::CompletionQueue queue_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> call_;
  grpc::ByteBuffer response_;
  grpc::Status status_;
};

class BlockingCallTest : public ::testing::TestWithParam<std::string> {};

TEST_P(BlockingCallTest, OtherCallsAreServedWhileTheHandlerBlocks) {
  StalledHost host;
  Health health;
  WaitingServer server(
      host, health, Security::None(), [](const auto&...) { return absl::OkStatus(); },
      [&host] { return host.Stall(v1::DiagnoseResponse()); });
  const std::vector<int> ports = testing::FreePorts(2);
  const Listeners listeners = {.client = "127.0.0.1:" + std::to_string(ports[0]),
                               .controller = "127.0.0.1:" + std::to_string(ports[1]),
                               .client_max_connections = 10};
  ASSERT_EQ(server.Start(listeners), absl::OkStatus());
  grpc::GenericStub stub(
      grpc::CreateChannel(GetParam().ends_with("Birth") ? listeners.controller : listeners.client,
                          grpc::InsecureChannelCredentials()));
  v1::RestoreRequest restore;
  restore.mutable_cluster()->mutable_origin();
  const std::string request = GetParam().ends_with("Restore") ? restore.SerializeAsString() : "";

  std::list<PendingCall> blocked;
  for (int i = 0; i < kCalls; ++i) {
    blocked.emplace_back(stub, "/kvorum.v1." + GetParam(), request);
  }
  EXPECT_TRUE(host.AwaitStall());
  // This call follows the others on the same connection.
  EXPECT_EQ(PendingCall(stub, "/grpc.health.v1.Health/Check", "").Await(), grpc::StatusCode::OK);
  host.Release();
  const bool succeeds = GetParam().ends_with("Diagnose") || GetParam().ends_with("DescribeNode");
  for (PendingCall& call : blocked) {
    EXPECT_EQ(call.Await(), succeeds ? grpc::StatusCode::OK : grpc::StatusCode::ABORTED);
  }
}

INSTANTIATE_TEST_SUITE_P(
    Methods, BlockingCallTest,
    ::testing::Values("DiagnosisService/Diagnose", "ClusterService/DescribeNode",
                      "ClusterService/CheckInitialize", "ClusterService/Initialize",
                      "ClusterService/Restore", "ClusterService/Join", "ClusterService/Birth",
                      "EntryService/Put"),
    [](const auto& method) { return method.param.substr(method.param.find('/') + 1); });

}  // namespace
}  // namespace kvorum::rpc
