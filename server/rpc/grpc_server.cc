#include "server/rpc/grpc_server.h"

#include <grpcpp/health_check_service_interface.h>
#include <grpcpp/server_builder.h>

#include <chrono>
#include <utility>
#include <vector>

#include "server/base/status_macros.h"
#include "server/rpc/api/client_services.h"
#include "server/rpc/api/relayed_calls.h"
#include "server/rpc/compat/polling_threads.h"
#include "server/rpc/transport/transport_options.h"

namespace kvorum::rpc {
namespace {

absl::StatusOr<std::unique_ptr<ListeningServer>> Listen(const ListeningServer::Options& options,
                                                        const std::vector<grpc::Service*>& services,
                                                        StreamServiceImpl* streams = nullptr) {
  grpc::ServerBuilder builder;
  if (streams != nullptr) {
    streams->AddQueueTo(builder);
  }
  ApplyListenerOptions(builder, options);
  for (grpc::Service* service : services) {
    builder.RegisterService(service);
  }
  return ListeningServer::Start(builder, options);
}

// Our own services on the client listener.
std::vector<std::string> ServiceNames() {
  std::vector<std::string> names = {
      v1::ClusterService::service_full_name(), v1::DiagnosisService::service_full_name(),
      v1::PipelineService::service_full_name(), v1::MetadataStreamService::service_full_name()};
  for (const std::string& name : ClientServices::Names()) {
    names.push_back(name);
  }
  return names;
}

}  // namespace

GrpcServer::GrpcServer(NodeRunner& runner, RequestObserver& observer, Health& health,
                       ClusterHost& cluster, std::shared_ptr<Security> security,
                       const SuperUserCheck& check_super_user,
                       DiagnosisServiceImpl::Source diagnosis,
                       DiagnosisServiceImpl::TrafficSource traffic,
                       OverviewServiceImpl::Source overview, Duration stall_timeout,
                       bool forwards_requests, ClientSockets& sockets, http::SharedLoop& peer_loop)
    : security_(std::move(security)),
      budgets_(runner.budgets()),
      stalls_(stall_timeout),
      forwarder_(forwards_requests
                     ? std::make_unique<Forwarder>(runner, health, security_, peer_loop)
                     : nullptr),
      calls_(std::make_unique<UnaryCalls>(runner, observer, security_, stalls_, forwarder_.get())),
      cluster_(cluster, ListenerKind::kClients, security_, check_super_user),
      diagnosis_(std::move(diagnosis), std::move(traffic), security_, check_super_user),
      unary_(std::make_unique<ClientServices>(*calls_, ListenerKind::kClients)),
      forwarded_(std::make_unique<ClientServices>(*calls_, ListenerKind::kControllers)),
      pipeline_(runner, observer, security_, stalls_),
      streams_(runner.publisher(), observer, security_, sockets),
      raft_(runner, peer_loop, security_, MakeRelayMethod(runner, observer, security_)),
      peer_cluster_(cluster, ListenerKind::kControllers, security_, check_super_user),
      overview_(std::move(overview), security_),
      client_reflection_(ServiceNames()),
      health_(health),
      peer_loop_(peer_loop) {}

GrpcServer::~GrpcServer() { Shutdown(Duration::zero()); }

absl::Status GrpcServer::Start(const Listeners& listeners) {
  grpc::EnableDefaultHealthCheckService(true);  // process-wide; gRPC has no other way
  std::vector<grpc::Service*> services = {unary_.get(), &cluster_, &diagnosis_,
                                          &pipeline_,   &streams_, &client_reflection_};
  ListeningServer::Options for_clients = ClientListener(listeners, security_);
  ListeningServer::Options for_controllers = ControllerListener(listeners, security_);
  ListeningServer::Options& for_peers = listeners.is_one_address() ? for_clients : for_controllers;
  peer_server_ =
      std::make_unique<PeerServer>(peer_loop_, raft_.methods(), security_, for_peers.kind);
  for_peers.peer = [this](int fd, bool is_tls) { peer_server_->Adopt(fd, is_tls); };
  if (listeners.is_one_address()) {
    services.insert(services.end(), {&raft_for_others_, &overview_, forwarded_.get()});
  } else {
    // Controllers first: whoever can reach the client listener finds a node that takes part.
    KVORUM_ASSIGN_OR_RETURN(
        controller_server_,
        Listen(for_controllers, {&raft_for_others_, &peer_cluster_, &overview_, forwarded_.get()}));
    health_.Attach(controller_server_->grpc().GetHealthCheckService());
  }
  for_clients.limits.budgets = &budgets_;
  for_clients.on_accepted = [this](int fd) { streams_.sockets().Add(Socket(fd)); };
  KVORUM_ASSIGN_OR_RETURN(client_server_, Listen(for_clients, services, &streams_));
  streams_.Start();
  health_.Attach(client_server_->grpc().GetHealthCheckService());
  if (HasPollingThreads()) {
    warmer_ = std::make_unique<PollerWarmer>(
        (controller_server_ == nullptr ? client_server_ : controller_server_)->grpc());
  }
  return absl::OkStatus();
}

void GrpcServer::Shutdown(Duration grace) {
  warmer_.reset();
  health_.DetachAll();
  const auto deadline = std::chrono::system_clock::now() + grace;
  // A cancellation does not end a relayed call, and the server would wait for it.
  if (forwarder_ != nullptr) {
    forwarder_->relay().Stop(deadline);
  }
  for (std::unique_ptr<ListeningServer>* server : {&client_server_, &controller_server_}) {
    if (*server != nullptr) {
      (*server)->Shutdown(deadline);
    }
  }
  if (peer_server_ != nullptr) {
    peer_server_->Shutdown(deadline);
  }
  streams_.Stop();
  client_server_.reset();
  controller_server_.reset();
}

}  // namespace kvorum::rpc
