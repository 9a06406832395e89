#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "server/rpc/api/diagnosis_service.h"
#include "server/rpc/api/pipeline_service.h"
#include "server/rpc/api/stall_watch.h"
#include "server/rpc/api/stream_service.h"
#include "server/rpc/cluster/cluster_service.h"
#include "server/rpc/compat/poller_warmer.h"
#include "server/rpc/peer/overview_service.h"
#include "server/rpc/peer/peer_server.h"
#include "server/rpc/peer/raft_library_service.h"
#include "server/rpc/transport/health.h"
#include "server/rpc/transport/listening_server.h"
#include "server/rpc/transport/reflection_service.h"
#include "server/runtime/node_runner.h"
#include "server/runtime/request_observer.h"
#include "server/security/super_user_check.h"

namespace kvorum::rpc {

class ClientServices;
class Forwarder;
class UnaryCalls;

// The two gRPC listeners, in two servers of their own: a flood of clients must not be able to stop
// replication. Owned by the composition root: started after the runner, shut down before it is
// stopped.
class GrpcServer {
 public:
  GrpcServer(NodeRunner& runner, RequestObserver& observer, Health& health, ClusterHost& cluster,
             std::shared_ptr<Security> security, const SuperUserCheck& check_super_user,
             DiagnosisServiceImpl::Source diagnosis, DiagnosisServiceImpl::TrafficSource traffic,
             OverviewServiceImpl::Source overview, Duration stall_timeout, bool forwards_requests,
             ClientSockets& sockets, http::SharedLoop& peer_loop);
  ~GrpcServer();
  GrpcServer(const GrpcServer&) = delete;
  GrpcServer& operator=(const GrpcServer&) = delete;

  // Unavailable, naming the address and what is wrong with it, if one cannot be listened on.
  absl::Status Start(const Listeners& listeners);

  // Takes no new calls, gives those in flight `grace` to end, cancels the rest and waits for them:
  // the node must answer them meanwhile. Idempotent.
  void Shutdown(Duration grace);

 private:
  const std::shared_ptr<Security> security_;
  BudgetRegistry& budgets_;
  StallWatch stalls_;
  const std::unique_ptr<Forwarder> forwarder_;  // null if forwarding is off
  const std::unique_ptr<UnaryCalls> calls_;     // a pointer, because its header is slow to compile
  ClusterServiceImpl cluster_;
  DiagnosisServiceImpl diagnosis_;
  const std::unique_ptr<ClientServices> unary_;
  const std::unique_ptr<ClientServices> forwarded_;
  PipelineServiceImpl pipeline_;
  StreamServiceImpl streams_;
  const RaftService raft_;
  RaftLibraryService raft_for_others_{raft_};
  ClusterServiceImpl peer_cluster_;  // for nodes that are to join: they know this listener only
  OverviewServiceImpl overview_;
  ReflectionService client_reflection_;
  Health& health_;
  http::SharedLoop& peer_loop_;

  std::unique_ptr<PeerServer> peer_server_;
  std::unique_ptr<ListeningServer> client_server_;
  std::unique_ptr<ListeningServer> controller_server_;
  std::unique_ptr<PollerWarmer> warmer_;
};

}  // namespace kvorum::rpc
