#include "server/etcd/gateway/gateway.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "client/common/text/utf8.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/gateway/grpc_exchange.h"
#include "server/etcd/gateway/health.h"
#include "server/etcd/gateway/json_exchange.h"
#include "server/etcd/gateway/routes.h"
#include "server/net/http/grpc_framing.h"

namespace kvorum::etcd {
namespace {

constexpr size_t kMaxHealthCalls = 1'000;

// JSON clients pass gRPC's metadata in headers with a prefix.
CallHead HeadOf(const http::Request& request, Method method, bool is_json) {
  constexpr std::string_view kScheme = "Bearer ";
  std::string_view token = request.Find(is_json ? "grpc-metadata-token" : "token");
  if (token.empty()) {
    token = request.Find("authorization");
  }
  if (token.size() > kScheme.size() && token.starts_with(kScheme)) {
    token.remove_prefix(kScheme.size());
  }
  return {
      .method = method,
      .token = std::string(token),
      .principal = request.peer().principal,
      .address = request.peer().address,
      .requires_leader = request.Find(is_json ? "grpc-metadata-hasleader" : "hasleader") == "true",
      .port = request.peer().port,
      .has_own_issuer = request.peer().has_own_issuer,
      .attachment = request.peer().attachment};
}

// Parses gRPC's form of a timeout, such as "300m". Returns zero for an empty text.
std::optional<Duration> ParseGrpcTimeout(std::string_view text) {
  constexpr std::string_view kUnits = "HMSmun";
  constexpr double kSeconds[] = {3600, 60, 1, 1e-3, 1e-6, 1e-9};
  constexpr double kMaxSeconds = 1e9;
  if (text.empty()) {
    return Duration::zero();
  }
  uint64_t count = 0;
  const size_t unit = kUnits.find(text.back());
  const auto [end, error] = std::from_chars(text.data(), &text.back(), count);
  if (unit == std::string_view::npos || error != std::errc() || end != &text.back()) {
    return std::nullopt;
  }
  return std::chrono::ceil<Duration>(std::chrono::duration<double>(
      std::min(static_cast<double>(count) * kSeconds[unit], kMaxSeconds)));
}

absl::Status RefusalOf(const Route& route) {
  return absl::UnimplementedError(
      fmt::format("Kvorum does not implement etcd's {}; {}", route.name, route.advice));
}

// Returns why a gRPC call cannot start. `route` is null if its path is unknown.
absl::Status CheckGrpcHead(const http::Request& request, const Route* route) {
  if (request.method() != "POST") {
    return absl::InternalError("a gRPC request must use the method POST");
  }
  if (route == nullptr) {
    return absl::UnimplementedError(DescribeUnknownMethod(request.path()));
  }
  if (!route->method.has_value()) {
    return RefusalOf(*route);
  }
  const std::string_view encoding = request.Find("grpc-encoding");
  if (!encoding.empty() && encoding != "identity" && encoding != "gzip") {
    return absl::UnimplementedError(
        fmt::format("grpc: Decompressor is not installed for grpc-encoding \"{}\"", encoding));
  }
  return IsUtf8(request.Find("client-api-version")) ? absl::OkStatus()
                                                    : ToStatus(Error::kInvalidClientApiVersion);
}

}  // namespace

std::shared_ptr<Budget> Gateway::NewHealthBudget() {
  return std::make_shared<Budget>(Budget::Options{.resource = "etcd_health_calls",
                                                  .description = "health checks",
                                                  .max_count = kMaxHealthCalls});
}

Gateway::Gateway(Service& service, size_t max_request_bytes, std::shared_ptr<Budget> health_calls)
    : service_(service),
      max_message_bytes_(max_request_bytes + kRequestSlackBytes),
      health_calls_(std::move(health_calls)) {}

std::unique_ptr<http::Exchange> Gateway::Open(const http::Request& request,
                                              http::Response& response) {
  // HAProxy checks its servers with OPTIONS by default.
  if (request.method() == "OPTIONS") {
    response.Send(200, {}, "");
    return nullptr;
  }
  const std::string_view path = request.path();
  for (const std::string_view prefix : {"/v3/", "/v3beta/"}) {
    if (path.starts_with(prefix)) {
      return OpenJson(request, path.substr(prefix.size()), response);
    }
  }
  if (request.is_http2() && request.Find("content-type").starts_with("application/grpc")) {
    return OpenGrpc(request, response);
  }
  return OpenStatusPage(service_, request, response);
}

std::unique_ptr<http::Exchange> Gateway::OpenGrpc(const http::Request& request,
                                                  http::Response& response) {
  const Route* route = FindGrpcRoute(request.path());
  if (const absl::Status status = CheckGrpcHead(request, route); !status.ok()) {
    http::SendGrpcStatus(response, status);
    return nullptr;
  }
  if (route->method == Method::kHealth) {
    absl::StatusOr<Budget::Lease> lease = health_calls_->Acquire({.name = request.peer().address});
    if (!lease.ok()) {
      http::SendGrpcStatus(response, ToStatus(Error::kTooManyRequests));
      return nullptr;
    }
    return OpenGrpcHealth(service_, *route, request, response, *std::move(lease));
  }
  auto exchange = std::make_unique<GrpcExchange>(*route, request, response, max_message_bytes_);
  exchange->Start(service_.Open(HeadOf(request, *route->method, /*is_json=*/false), *exchange));
  return exchange;
}

std::unique_ptr<http::Exchange> Gateway::OpenJson(const http::Request& request,
                                                  std::string_view path, http::Response& response) {
  const Route* route = FindJsonRoute(path);
  const std::optional<Duration> timeout = ParseGrpcTimeout(request.Find("grpc-timeout"));
  if (route == nullptr) {
    SendJsonError(response, absl::NotFoundError("Not Found"));
  } else if (request.method() != "POST") {
    SendJsonError(response, absl::UnimplementedError("Method Not Allowed"));
  } else if (!route->method.has_value()) {
    SendJsonError(response, RefusalOf(*route));
  } else if (!timeout.has_value()) {
    SendJsonError(response, absl::InvalidArgumentError(fmt::format("invalid grpc-timeout: {}",
                                                                   request.Find("grpc-timeout"))));
  } else {
    auto exchange = std::make_unique<JsonExchange>(*route, response, max_message_bytes_, *timeout);
    exchange->Start(service_.Open(HeadOf(request, *route->method, /*is_json=*/true), *exchange));
    return exchange;
  }
  return nullptr;
}

}  // namespace kvorum::etcd
