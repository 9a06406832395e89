#pragma once

#include <memory>

#include "server/base/budget.h"
#include "server/etcd/api/call.h"
#include "server/etcd/gateway/routes.h"
#include "server/net/http/handler.h"

namespace kvorum::etcd {

// Serves /version, /health, /livez and /readyz as etcd does, and answers other paths with 404.
std::unique_ptr<http::Exchange> OpenStatusPage(Service& service, const http::Request& request,
                                               http::Response& response);

// Serves a call of grpc.health.v1, which holds `lease` while it lasts.
std::unique_ptr<http::Exchange> OpenGrpcHealth(Service& service, const Route& route,
                                               const http::Request& request,
                                               http::Response& response, Budget::Lease lease);

}  // namespace kvorum::etcd
