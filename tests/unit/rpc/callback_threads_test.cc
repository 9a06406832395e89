#include "server/rpc/compat/callback_threads.h"

#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/byte_buffer.h>
#include <gtest/gtest.h>

#include <future>
#include <memory>

namespace kvorum::rpc {
namespace {

// A call that holds the only reference to its channel.
struct LonelyCall {
  explicit LonelyCall(CallbackThreads& threads) : hold(threads) {}

  const CallbackThreads::Hold hold;
  grpc::GenericStub stub{grpc::CreateChannel("", nullptr)};
  grpc::ClientContext context;
  grpc::Slice empty;
  grpc::ByteBuffer request{&empty, 1};
  grpc::ByteBuffer response;
  std::promise<void> answered;
};

TEST(CallbackThreadsTest, AnswerCallsAfterChannelsThatDiedInACallback) {
  CallbackThreads threads;
  for (int i = 0; i < 100; ++i) {
    auto call = std::make_shared<LonelyCall>(threads);
    std::future<void> answered = call->answered.get_future();
    LonelyCall& started = *call;
    started.stub.UnaryCall(&started.context, "/", grpc::StubOptions(), &started.request,
                           &started.response, [call = std::move(call)](const grpc::Status& status) {
                             EXPECT_FALSE(status.ok());
                             call->answered.set_value();
                           });
    ASSERT_EQ(answered.wait_for(std::chrono::seconds(10)), std::future_status::ready) << i;
  }
}

TEST(CallbackThreadsTest, BeginAnewAfterTheyWereLetGo) {
  for (int i = 0; i < 20; ++i) {
    CallbackThreads threads;
  }
}

}  // namespace
}  // namespace kvorum::rpc
