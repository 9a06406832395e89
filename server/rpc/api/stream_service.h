#pragma once

#include <memory>
#include <utility>

#include "kvorum/v1/stream.grpc.pb.h"
#include "server/base/mutex.h"
#include "server/rpc/api/delivery_encoder.h"
#include "server/rpc/api/stream_writes.h"
#include "server/rpc/transport/security.h"
#include "server/runtime/publish_runner.h"
#include "server/runtime/request_observer.h"

namespace kvorum::rpc {

// The metadata stream on raw bytes: a committed batch is encoded once and every subscriber's
// message refers to it. Owned by GrpcServer; called by gRPC's threads.
class StreamServiceImpl final : public v1::MetadataStreamService::WithRawCallbackMethod_Subscribe<
                                    v1::MetadataStreamService::Service> {
 public:
  StreamServiceImpl(PublishRunner& publisher, RequestObserver& observer,
                    std::shared_ptr<Security> security, ClientSockets& sockets)
      : publisher_(publisher),
        observer_(observer),
        security_(std::move(security)),
        sockets_(sockets),
        writes_(publisher) {}

  grpc::ServerWriteReactor<grpc::ByteBuffer>* Subscribe(grpc::CallbackServerContext* context,
                                                        const grpc::ByteBuffer* request) override;

  // To be told of each connection that the listener accepts.
  ClientSockets& sockets() { return sockets_; }

  // After the server's shutdown: returns when the last reactor is gone, so that the publish loop
  // may be stopped.
  void WaitUntilIdle() EXCLUDES_LOCK(mutex_);

 private:
  class SubscriptionReactor;

  void OnReactorGone() EXCLUDES_LOCK(mutex_);

  PublishRunner& publisher_;
  RequestObserver& observer_;
  const std::shared_ptr<Security> security_;
  ClientSockets& sockets_;
  StreamWrites writes_;
  DeliveryEncoder encoder_;  // publish loop only

  Mutex mutex_;
  CondVar reactors_changed_;
  size_t reactors_ GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::rpc
