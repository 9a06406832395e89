#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "server/base/mutex.h"
#include "server/net/connect_probe.h"
#include "server/net/host_lookup.h"
#include "server/node/ports.h"
#include "server/rpc/peer/peer_calls.h"
#include "server/rpc/peer/raft_methods.h"
#include "server/runtime/node_runner.h"

namespace kvorum::rpc {

// Sends the node's requests to other controllers, and reports their outcomes. The requests leave
// with the loop's next Flush. Only the node loop may send.
class PeerClient : public PeerTransport {
 public:
  // `loop` and `responses` must outlive Stop.
  PeerClient(http::SharedLoop& loop, PeerResponses& responses, std::shared_ptr<Security> security,
             HostLookup::Resolver resolver = &ResolveHost);
  ~PeerClient() override;

  // Cancels the previous request to that peer, because the core has at most one in flight.
  void Send(raft::SendRequest request) override;
  bool SendReadBarrier(const raft::Voter& leader, v1::ReadBarrierRequest request,
                       BarrierDone done) override;
  bool SendWrites(const raft::Voter& leader,
                  const std::shared_ptr<const v1::ForwardWritesRequest>& request,
                  const WritesDone& done) override;

  // Cancels the open calls and waits for them. Later requests are dropped. Idempotent.
  void Stop();

 private:
  template <typename Request, typename Response, typename CoreRequest>
  void SendAs(RaftMethod<Request, Response> method, const CoreRequest& message,
              const raft::SendRequest& send);
  template <typename Request, typename Response>
  bool CallLeader(PeerCalls& calls, RaftMethod<Request, Response> method, const raft::Voter& leader,
                  const Request& request, Duration timeout,
                  std::function<void(absl::StatusOr<Response>)> done);
  // Logs a failed call, unless one of the same method has recently failed with the same code.
  void LogFailure(NodeId leader, std::string_view path, const absl::Status& failure)
      EXCLUDES_LOCK(mutex_);
  void OnFailure(NodeId peer, raft::CorrelationId id, const absl::Status& status,
                 SocketAddresses addresses);
  // Logs when a peer becomes reachable or unreachable. `failure` is OK if it has responded.
  void NoteReachable(NodeId peer, const absl::Status& failure) EXCLUDES_LOCK(mutex_);

  PeerResponses& responses_;
  ConnectProbe probe_;
  PeerCalls calls_;
  // Forwarded writes have their own connection, because fetches and barriers must not wait behind
  // them. From 1.65 to 1.71, nghttp2 sends the requests of a connection one after another.
  PeerCalls writes_;
  std::map<NodeId, uint64_t> newest_calls_;  // only the node loop uses it
  std::atomic<bool> is_stopping_ = false;

  Mutex mutex_;
  std::set<NodeId> unreachable_ GUARDED_BY(mutex_);
  std::map<std::pair<std::string_view, absl::StatusCode>, TimePoint> next_lines_ GUARDED_BY(mutex_);
};

}  // namespace kvorum::rpc
