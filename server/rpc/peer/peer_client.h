#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "server/base/mutex.h"
#include "server/net/connect_probe.h"
#include "server/net/host_lookup.h"
#include "server/node/ports.h"
#include "server/rpc/compat/callback_threads.h"
#include "server/rpc/peer/fetch_stream.h"
#include "server/rpc/peer/peer_channels.h"
#include "server/runtime/node_runner.h"

namespace kvorum::rpc {

// Sends raft's requests to other controllers: one channel per peer, callback stubs, and whatever
// became of a request posted to node's loop. A request to a peer replaces the one before it, as
// the core has at most one in flight per peer. One whose peer's host is yet to be found waits for
// that, a moment at most. Owned by the composition root; Send on node's loop, the rest on gRPC's
// threads, the probe's and the look-ups'.
class PeerClient : public PeerTransport {
 public:
  // `responses` must outlive Stop.
  explicit PeerClient(PeerResponses& responses, HostLookup::Resolver resolver = &ResolveHost,
                      std::shared_ptr<Security> security = Security::None());
  ~PeerClient() override;

  void Send(raft::SendRequest request) override EXCLUDES_LOCK(mutex_);
  // Replaces nothing and is replaced by nothing.
  bool SendReadBarrier(const raft::Voter& leader, v1::ReadBarrierRequest request,
                       BarrierDone done) override EXCLUDES_LOCK(mutex_);
  bool SendWrites(const raft::Voter& leader,
                  const std::shared_ptr<const v1::ForwardWritesRequest>& request,
                  const WritesDone& done) override EXCLUDES_LOCK(mutex_);

  // Cancels what is in flight and waits for it. Later requests are dropped. Idempotent; not from
  // gRPC's threads.
  void Stop() EXCLUDES_LOCK(mutex_);

 private:
  struct Call;
  template <typename Request, typename Response>
  struct TypedCall;
  template <typename Request, typename Response>
  struct LeaderCall;
  using CallPointer = std::shared_ptr<Call>;

  // One controller we talk to.
  struct Peer {
    CallPointer newest;       // null or finished: nothing to replace
    bool reachable = true;    // as last seen; for the log only
    bool is_hurried = false;  // its back-off was cut short since it last answered
    FetchMode fetches;
  };

  void Submit(const CallPointer& call) EXCLUDES_LOCK(mutex_);
  PeerConnectionPointer FindOrLookUp(const raft::PeerAddress& address) REQUIRES_LOCK(mutex_);
  void LookUp(const raft::PeerAddress& address, TimePoint now) REQUIRES_LOCK(mutex_);
  void OnLookedUp(const raft::PeerAddress& address, SocketAddresses found) EXCLUDES_LOCK(mutex_);
  // The calls that waited for a connection to `address`, which have it then.
  std::vector<CallPointer> TakeWaiting(const raft::PeerAddress& address) REQUIRES_LOCK(mutex_);
  // Of a call that still waits for its peer's host.
  void GiveUp(const CallPointer& call) EXCLUDES_LOCK(mutex_);

  void OnFinished(const CallPointer& call, const grpc::Status& status,
                  absl::StatusOr<raft::RaftResponse> response) EXCLUDES_LOCK(mutex_);
  bool CallLeader(const raft::Voter& leader, const CallPointer& call, Duration timeout)
      EXCLUDES_LOCK(mutex_);
  void Forget(const CallPointer& call) EXCLUDES_LOCK(mutex_);
  // Ends the wait for `call`, and the stream of fetches if it failed. False if nobody waits for it.
  bool Settle(const CallPointer& call, const grpc::Status& status) EXCLUDES_LOCK(mutex_);
  void Report(const CallPointer& call, const grpc::Status& status,
              absl::StatusOr<raft::RaftResponse> response) EXCLUDES_LOCK(mutex_);
  void Fail(const Call& call, raft::SendFailure failure, const std::string& why)
      EXCLUDES_LOCK(mutex_);
  void OnProbed(const Call& call, ProbeResult result, const std::string& why) EXCLUDES_LOCK(mutex_);
  bool MayHurry(NodeId peer) EXCLUDES_LOCK(mutex_);
  // Logs when a peer becomes reachable or unreachable, not every failure.
  void NoteReachable(NodeId peer, bool reachable, const std::string& why) EXCLUDES_LOCK(mutex_);
  void CancelAll() EXCLUDES_LOCK(mutex_);

  CallbackThreads threads_;  // first: a channel may die wherever its last call or address does
  PeerResponses& responses_;
  const std::shared_ptr<Security> security_;
  HostLookup lookup_;
  ConnectProbe probe_;

  Mutex mutex_;
  CondVar calls_changed_;
  PeerChannels channels_ GUARDED_BY(mutex_);
  std::map<NodeId, Peer> peers_ GUARDED_BY(mutex_);
  std::set<CallPointer> calls_ GUARDED_BY(mutex_);  // in flight
  bool stopping_ GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::rpc
