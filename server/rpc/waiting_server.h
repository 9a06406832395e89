#pragma once

#include <grpcpp/generic/async_generic_service.h>

#include <memory>

#include "absl/status/status.h"
#include "server/base/time.h"
#include "server/base/worker_pool.h"
#include "server/rpc/api/diagnosis_service.h"
#include "server/rpc/cluster/cluster_service.h"
#include "server/rpc/transport/health.h"
#include "server/rpc/transport/listening_server.h"
#include "server/rpc/transport/reflection_service.h"
#include "server/security/super_user_check.h"

namespace kvorum::rpc {

// A controller that does not take part yet, or never will.
class WaitingHost : public ClusterHost {
 public:
  // What every other call is answered: why, and what is to be done. Any thread.
  virtual absl::Status Refusal() const = 0;
};

// The two listeners of a controller that does not take part: health, ClusterService and
// DiagnosisService; every other call is refused with what its host says. Owned by the composition
// root.
class WaitingServer {
 public:
  WaitingServer(WaitingHost& host, Health& health, std::shared_ptr<Security> security,
                const SuperUserCheck& check_super_user, DiagnosisServiceImpl::Source diagnosis);
  ~WaitingServer();
  WaitingServer(const WaitingServer&) = delete;
  WaitingServer& operator=(const WaitingServer&) = delete;

  // Unavailable, naming the address, if one cannot be listened on.
  absl::Status Start(const Listeners& listeners);

  // Frees the listeners; calls in flight have `grace` to end. Idempotent.
  void Shutdown(Duration grace);

 private:
  class RefusingService final : public grpc::CallbackGenericService {
   public:
    explicit RefusingService(const WaitingHost& host) : host_(host) {}
    grpc::ServerGenericBidiReactor* CreateReactor(
        grpc::GenericCallbackServerContext* context) override;

   private:
    const WaitingHost& host_;
    WorkerPool worker_{"kv-waiting", 1};  // the host may wait for a file to be synced
  };

  absl::StatusOr<std::unique_ptr<ListeningServer>> ListenForClients(const Listeners& listeners);
  absl::StatusOr<std::unique_ptr<ListeningServer>> ListenForControllers(const Listeners& listeners);

  const std::shared_ptr<Security> security_;
  ClusterServiceImpl cluster_;
  ClusterServiceImpl peer_cluster_;  // for the other controllers: are we who the list says?
  DiagnosisServiceImpl diagnosis_;
  ReflectionService reflection_;
  RefusingService client_refusals_;
  RefusingService controller_refusals_;
  Health& health_;
  std::unique_ptr<ListeningServer> client_server_;
  std::unique_ptr<ListeningServer> controller_server_;
};

}  // namespace kvorum::rpc
