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

// What a controller that does not take part listens on: the two gRPC listeners, and HTTP, where
// probes are told that it lives and why it is not ready, and scrapes why it waits. Owned by its
// host; main thread.
class WaitingListeners {
 public:
  WaitingListeners(rpc::WaitingHost& host, std::shared_ptr<rpc::Security> security)
      : host_(host), security_(std::move(security)) {}

  // REQUIRES: no port of `config` is 0.
  absl::Status Start(const ServerConfig& config);

  // Frees the addresses, once the answers that are due have left.
  void Stop();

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
