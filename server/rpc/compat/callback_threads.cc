#include "server/rpc/compat/callback_threads.h"

#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/byte_buffer.h>

namespace kvorum::rpc {
namespace {

struct AnchorCall {
  explicit AnchorCall(CallbackThreads& threads) : hold(threads) {}

  const CallbackThreads::Hold hold;
  grpc::ClientContext context;
  grpc::Slice empty;
  grpc::ByteBuffer request{&empty, 1};
  grpc::ByteBuffer response;
};

}  // namespace

CallbackThreads::Hold::Hold(CallbackThreads& threads) : threads_(threads) {
  MutexLock lock(threads_.mutex_);
  ++threads_.holds_;
}

CallbackThreads::Hold::~Hold() {
  MutexLock lock(threads_.mutex_);
  --threads_.holds_;
  threads_.released_.NotifyAll();
}

// A channel without credentials fails every call locally.
CallbackThreads::CallbackThreads() : anchor_(grpc::CreateChannel("", nullptr)) {
  // A channel keeps the threads alive only after its first callback call.
  const auto call = std::make_shared<AnchorCall>(*this);
  grpc::GenericStub(anchor_).UnaryCall(&call->context, "/", grpc::StubOptions(), &call->request,
                                       &call->response, [call](const grpc::Status&) {});
}

CallbackThreads::~CallbackThreads() {
  MutexLock lock(mutex_);
  while (holds_ > 0) {
    released_.Wait(mutex_);
  }
}

}  // namespace kvorum::rpc
