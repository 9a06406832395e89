#pragma once

#include <grpcpp/completion_queue.h>
#include <grpcpp/server_builder.h>

#include <memory>

// Completion queues whose readers wait on a condition variable. The reader of an ordinary queue
// also polls gRPC's sockets, and competes for that role with the callback threads.
namespace kvorum::rpc {

// REQUIRES: gRPC is initialized for the life of the queue.
std::unique_ptr<grpc::CompletionQueue> CreateNonPollingQueue();

// Does the same for a queue that announces new calls, which must outlive the server. Without
// polling threads there is nothing to compete with, so it returns an ordinary queue.
std::unique_ptr<grpc::ServerCompletionQueue> AddNonPollingQueue(grpc::ServerBuilder& builder);

}  // namespace kvorum::rpc
