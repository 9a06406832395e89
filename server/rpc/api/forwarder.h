#pragma once

#include <grpcpp/grpcpp.h>

#include <functional>
#include <memory>
#include <set>
#include <string_view>

#include "server/base/mutex.h"
#include "server/base/worker_pool.h"
#include "server/net/http/shared_loop.h"
#include "server/rpc/compat/callback_threads.h"
#include "server/rpc/transport/health.h"
#include "server/rpc/transport/security.h"
#include "server/runtime/node_runner.h"

namespace kvorum::rpc {

class Relay;

// Passes calls that this node has refused with NOT_CONTROLLER on to the leader. It has its own
// connection, so that they cannot delay Raft's messages. Owned by GrpcServer; thread-safe.
class Forwarder {
 public:
  struct Call {
    std::string_view method;  // such as "EntryService/Put"
    grpc::CallbackServerContext* context;
    grpc::ByteBuffer request;
    grpc::ByteBuffer* response;
    TimePoint arrival;
    grpc::Status refusal;  // the result if the call cannot be sent
    std::function<void(const grpc::Status&)> done;
  };

  Forwarder(NodeRunner& runner, Health& health, std::shared_ptr<Security> security,
            http::SharedLoop& peer_loop);
  ~Forwarder();
  Forwarder(const Forwarder&) = delete;
  Forwarder& operator=(const Forwarder&) = delete;

  // Returns true if a new call may need forwarding, so that its bytes must be kept.
  bool MayForward(const grpc::CallbackServerContext& call) const;
  // Sends `call` at most once, and calls its `done` exactly once.
  void Forward(const std::shared_ptr<Call>& call);
  // The faster way for small writes.
  Relay& relay() { return *relay_; }

 private:
  struct Attempt;

  // Returns null unless there is a working connection to `leader`.
  std::shared_ptr<grpc::Channel> FindChannel(const raft::PeerAddress& leader) EXCLUDES_LOCK(mutex_);
  // Blocks, and runs only on `dialer_`. Returns null if `leader` is unreachable.
  std::shared_ptr<grpc::Channel> Dial(const raft::PeerAddress& leader) EXCLUDES_LOCK(mutex_);
  void Send(const std::shared_ptr<grpc::Channel>& channel, NodeId leader, Epoch epoch,
            const std::shared_ptr<Call>& call);
  // Ends the calls to the leaders before `epoch`, which may be hung.
  void CancelBefore(Epoch epoch) EXCLUDES_LOCK(mutex_);
  grpc::Status ResultOf(const Attempt& attempt, const grpc::Status& status) EXCLUDES_LOCK(mutex_);

  CallbackThreads threads_;
  NodeRunner& runner_;
  Health& health_;
  const std::shared_ptr<Security> security_;
  const std::unique_ptr<Relay> relay_;

  Mutex mutex_;
  raft::PeerAddress address_ GUARDED_BY(mutex_);
  std::shared_ptr<grpc::Channel> channel_ GUARDED_BY(mutex_);
  TimePoint next_dial_ GUARDED_BY(mutex_);  // of `address_`
  Epoch newest_epoch_ GUARDED_BY(mutex_);   // that is known to have a leader
  std::set<std::shared_ptr<Attempt>> attempts_ GUARDED_BY(mutex_);

  WorkerPool dialer_{"kv-dialer", 1};  // last, because its thread uses the other members
};

}  // namespace kvorum::rpc
