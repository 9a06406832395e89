#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

#include "server/base/budget.h"
#include "server/etcd/api/call.h"
#include "server/net/http/handler.h"

namespace kvorum::etcd {

// Translates gRPC and etcd's JSON API into the calls of a Service, and answers the version and the
// health checks. Each etcd loop has its own.
class Gateway final : public http::Handler {
 public:
  // As in etcd, a request may exceed its limit by this much before the gateway refuses to read it.
  // Below that, the Service refuses it as "request is too large".
  static constexpr size_t kRequestSlackBytes = size_t{512} << 10;

  // Returns a budget for the calls of grpc.health.v1, which belong to no tenant. The gateways of a
  // server share one.
  static std::shared_ptr<Budget> NewHealthBudget();

  Gateway(Service& service, size_t max_request_bytes,
          std::shared_ptr<Budget> health_calls = NewHealthBudget());

  void BeforeInput() override { service_.BeforeInput(); }
  std::unique_ptr<http::Exchange> Open(const http::Request& request,
                                       http::Response& response) override;

 private:
  std::unique_ptr<http::Exchange> OpenGrpc(const http::Request& request, http::Response& response);
  std::unique_ptr<http::Exchange> OpenJson(const http::Request& request, std::string_view path,
                                           http::Response& response);

  Service& service_;
  const size_t max_message_bytes_;
  const std::shared_ptr<Budget> health_calls_;
};

}  // namespace kvorum::etcd
