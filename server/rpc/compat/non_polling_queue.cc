#include "server/rpc/compat/non_polling_queue.h"

#include <grpc/grpc.h>

#include <utility>

#include "server/rpc/compat/polling_threads.h"

namespace kvorum::rpc {

#if KVORUM_IS_GRPC_151 || KVORUM_IS_GRPC_183
// gRPC uses non-polling server queues itself, but their constructor is private. An explicit
// instantiation may name a private member, so this gives access to the queue that a C++ object
// wraps.
grpc_completion_queue*& CoreQueueOf(grpc::CompletionQueue& queue);
template <auto kMember>
struct CoreQueueAccess {
  friend grpc_completion_queue*& CoreQueueOf(grpc::CompletionQueue& queue) {
    return queue.*kMember;
  }
};
template struct CoreQueueAccess<&grpc::CompletionQueue::cq_>;
#endif

std::unique_ptr<grpc::CompletionQueue> CreateNonPollingQueue() {
  const grpc_completion_queue_attributes attributes{GRPC_CQ_CURRENT_VERSION, GRPC_CQ_NEXT,
                                                    GRPC_CQ_NON_POLLING, nullptr};
  return std::make_unique<grpc::CompletionQueue>(grpc_completion_queue_create(
      grpc_completion_queue_factory_lookup(&attributes), &attributes, nullptr));
}

std::unique_ptr<grpc::ServerCompletionQueue> AddNonPollingQueue(grpc::ServerBuilder& builder) {
  std::unique_ptr<grpc::ServerCompletionQueue> queue =
      builder.AddCompletionQueue(/*is_frequently_polled=*/false);
#if KVORUM_IS_GRPC_151 || KVORUM_IS_GRPC_183
  if (HasPollingThreads()) {
    std::swap(CoreQueueOf(*queue), CoreQueueOf(*CreateNonPollingQueue()));
  }
#endif
  return queue;
}

}  // namespace kvorum::rpc
