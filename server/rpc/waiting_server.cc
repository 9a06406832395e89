#include "server/rpc/waiting_server.h"

#include <fmt/format.h>
#include <grpcpp/health_check_service_interface.h>
#include <grpcpp/server_builder.h>

#include <chrono>
#include <utility>

#include "server/base/status_macros.h"
#include "server/rpc/transport/status_codec.h"
#include "server/rpc/transport/transport_options.h"

namespace kvorum::rpc {
namespace {

class Refusal final : public grpc::ServerGenericBidiReactor {
 public:
  void OnDone() override { delete this; }
};

}  // namespace

grpc::ServerGenericBidiReactor* WaitingServer::RefusingService::CreateReactor(
    grpc::GenericCallbackServerContext*) {
  auto* const reactor = new Refusal();
  worker_.Submit([this, reactor](const absl::Status& go) {
    reactor->Finish(ToGrpcStatus(go.ok() ? host_.Refusal() : go));
  });
  return reactor;
}

WaitingServer::WaitingServer(WaitingHost& host, Health& health, std::shared_ptr<Security> security,
                             const SuperUserCheck& check_super_user,
                             DiagnosisServiceImpl::Source diagnosis)
    : security_(std::move(security)),
      cluster_(host, ListenerKind::kClients, security_, check_super_user),
      peer_cluster_(host, ListenerKind::kControllers, security_, check_super_user),
      diagnosis_(std::move(diagnosis), /*traffic=*/nullptr, security_, check_super_user),
      reflection_(
          {v1::ClusterService::service_full_name(), v1::DiagnosisService::service_full_name()}),
      client_refusals_(host),
      controller_refusals_(host),
      health_(health) {}

WaitingServer::~WaitingServer() { Shutdown(Duration::zero()); }

absl::StatusOr<std::unique_ptr<ListeningServer>> WaitingServer::ListenForClients(
    const Listeners& listeners) {
  const ListeningServer::Options options = ClientListener(listeners, security_);
  grpc::ServerBuilder builder;
  ApplyListenerOptions(builder, options);
  builder.RegisterService(&cluster_);
  builder.RegisterService(&diagnosis_);
  builder.RegisterService(&reflection_);
  builder.RegisterCallbackGenericService(&client_refusals_);
  return ListeningServer::Start(builder, options);
}

absl::StatusOr<std::unique_ptr<ListeningServer>> WaitingServer::ListenForControllers(
    const Listeners& listeners) {
  const ListeningServer::Options options = ControllerListener(listeners, security_);
  grpc::ServerBuilder builder;
  ApplyListenerOptions(builder, options);
  builder.RegisterService(&peer_cluster_);
  builder.RegisterCallbackGenericService(&controller_refusals_);
  return ListeningServer::Start(builder, options);
}

absl::Status WaitingServer::Start(const Listeners& listeners) {
  grpc::EnableDefaultHealthCheckService(true);  // process-wide; gRPC has no other way
  if (!listeners.is_one_address()) {
    KVORUM_ASSIGN_OR_RETURN(controller_server_, ListenForControllers(listeners));
    health_.Attach(controller_server_->grpc().GetHealthCheckService());
  }
  KVORUM_ASSIGN_OR_RETURN(client_server_, ListenForClients(listeners));
  health_.Attach(client_server_->grpc().GetHealthCheckService());
  return absl::OkStatus();
}

void WaitingServer::Shutdown(Duration grace) {
  health_.DetachAll();
  const auto deadline = std::chrono::system_clock::now() + grace;
  for (std::unique_ptr<ListeningServer>* server : {&client_server_, &controller_server_}) {
    if (*server != nullptr) {
      (*server)->Shutdown(deadline);
      server->reset();
    }
  }
}

}  // namespace kvorum::rpc
