#pragma once

#include <grpcpp/server_builder.h>

#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include "kvorum/v1/stream.grpc.pb.h"
#include "server/base/mutex.h"
#include "server/rpc/api/delivery_encoder.h"
#include "server/rpc/api/stream_events.h"
#include "server/rpc/transport/security.h"
#include "server/runtime/publish_runner.h"
#include "server/runtime/request_observer.h"

namespace kvorum::rpc {

// The metadata stream on raw bytes: a committed batch is encoded once and every subscriber's
// message refers to it. Owned by GrpcServer.
class StreamServiceImpl final : public v1::MetadataStreamService::WithRawMethod_Subscribe<
                                    v1::MetadataStreamService::Service> {
 public:
  StreamServiceImpl(PublishRunner& publisher, RequestObserver& observer,
                    std::shared_ptr<Security> security, ClientSockets& sockets)
      : publisher_(publisher),
        observer_(observer),
        security_(std::move(security)),
        sockets_(sockets) {}

  // Call these before and after the server is built.
  void AddQueueTo(grpc::ServerBuilder& builder);
  void Start();

  // To be told of each connection that the listener accepts.
  ClientSockets& sockets() { return sockets_; }

  // Waits until the last call has ended, so that the publish loop may be stopped. Call it between
  // the server's shutdown and its destruction. Idempotent.
  void Stop() EXCLUDES_LOCK(mutex_);

 private:
  class Call;

  void AcceptCalls();
  void AwaitCall() EXCLUDES_LOCK(mutex_);
  void Delete(const Call* call) EXCLUDES_LOCK(mutex_);

  PublishRunner& publisher_;
  RequestObserver& observer_;
  const std::shared_ptr<Security> security_;
  ClientSockets& sockets_;
  std::unique_ptr<grpc::ServerCompletionQueue> arrivals_;
  std::optional<StreamEvents> events_;
  DeliveryEncoder encoder_;  // publish loop only
  std::thread acceptor_;     // parses and authenticates new calls

  Mutex mutex_;
  CondVar calls_changed_;
  size_t calls_ GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::rpc
