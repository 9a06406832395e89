#pragma once

#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "server/config/server_config.h"
#include "server/observability/denial_log.h"
#include "server/observability/http_endpoint.h"
#include "server/observability/metrics.h"
#include "server/rpc/transport/health.h"
#include "server/rpc/waiting_server.h"

namespace kvorum {

// The listeners of a controller that has not joined a quorum: both gRPC listeners and HTTP. Probes
// report it as live but not ready, and metrics report why it waits. Owned by its host and used on
// the main thread.
class WaitingListeners {
 public:
  WaitingListeners(rpc::WaitingHost& host, std::shared_ptr<rpc::Security> security)
      : host_(host), security_(std::move(security)) {}

  // REQUIRES: no port of `config` is 0. `kafka` is as in ListenersOf.
  absl::Status Start(const ServerConfig& config, ConnectionAcceptor::Handler kafka = nullptr);

  // Closes the listeners after pending responses are sent.
  void Stop();

  DenialObserver& refusals() { return refusals_; }

 private:
  rpc::WaitingHost& host_;
  const std::shared_ptr<rpc::Security> security_;
  Metrics metrics_;
  DenialLog refusals_{metrics_};
  rpc::Health health_;
  std::unique_ptr<rpc::WaitingServer> server_;
  std::unique_ptr<HttpEndpoint> http_;
};

}  // namespace kvorum
