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

bool IsCallAnswered(CallbackThreads& threads) {
  auto call = std::make_shared<LonelyCall>(threads);
  const std::future<void> answered = call->answered.get_future();
  LonelyCall& started = *call;
  started.stub.UnaryCall(&started.context, "/", grpc::StubOptions(), &started.request,
                         &started.response, [call = std::move(call)](const grpc::Status& status) {
                           EXPECT_FALSE(status.ok());
                           call->answered.set_value();
                         });
  return answered.wait_for(std::chrono::seconds(10)) == std::future_status::ready;
}

TEST(CallbackThreadsTest, AnswerCallsAfterChannelsThatDiedInACallback) {
  CallbackThreads threads;
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(IsCallAnswered(threads)) << i;
  }
}

TEST(CallbackThreadsTest, AnswerCallsAfterEarlierThreadsWereStopped) {
  for (int i = 0; i < 20; ++i) {
    CallbackThreads threads;
    ASSERT_TRUE(IsCallAnswered(threads)) << i;
  }
}

}  // namespace
}  // namespace kvorum::rpc
