#include "server/rpc/api/client_services.h"

#include <grpcpp/impl/codegen/server_callback_handlers.h>

#include <string_view>
#include <type_traits>

#include "kvorum/v1/schema_lists.h"

namespace kvorum::rpc {
namespace {

// A method as gRPC's generated services register it.
struct ServedMethod {
  grpc::internal::RpcMethod::RpcType type;
  grpc::internal::MethodHandler* handler;  // the service takes ownership
};

template <typename Function>
ServedMethod UnaryMethod(Function function) {
  return {grpc::internal::RpcMethod::NORMAL_RPC,
          new grpc::internal::CallbackUnaryHandler<grpc::ByteBuffer, grpc::ByteBuffer>(function)};
}

template <typename Kind>
ServedMethod ServeAs(UnaryCalls& calls, const UnaryCalls::Method<Kind>& method) {
  return UnaryMethod([&calls, method](auto* context, const auto* request, auto* response) {
    return calls.Call(method, context, request, response);
  });
}

template <typename Request>
ServedMethod Serve(UnaryCalls& calls, std::string_view name, UnaryCalls::Route route) {
  using Kind = decltype(KindOf<Request>());
  using Taken = typename Kind::Request;
  if constexpr (std::is_same_v<Request, Taken>) {
    return ServeAs<Kind>(calls, {KindOf<Request>(), name, [](Taken&) {}, route});
  } else {
    return ServeAs<Kind>(calls, {KindOf<Request>(), name,
                                 [](Taken& any) { any.template emplace<Request>(); }, route});
  }
}

template <>
ServedMethod Serve<v1::HoldSessionRequest>(UnaryCalls& calls, std::string_view name,
                                           UnaryCalls::Route /*route*/) {
  return UnaryMethod([&calls, name](auto* context, const auto* request, auto* response) {
    return calls.HoldSession(name, context, request, response);
  });
}

template <>
ServedMethod Serve<v1::DownloadBackupRequest>(UnaryCalls& calls, std::string_view /*name*/,
                                              UnaryCalls::Route /*route*/) {
  return {grpc::internal::RpcMethod::SERVER_STREAMING,
          new grpc::internal::CallbackServerStreamingHandler<grpc::ByteBuffer, grpc::ByteBuffer>(
              [&calls](auto* context, const auto* request) {
                return calls.DownloadBackup(context, request);
              })};
}

template <typename Request>
UnaryCalls::Route RouteOf() {
  if (IsForwardable<Request>) {
    return UnaryCalls::Route::kForwardable;
  }
  return IsForwardableOnRequest<Request> ? UnaryCalls::Route::kOnRequest
                                         : UnaryCalls::Route::kLocal;
}

}  // namespace

ClientServices::ClientServices(UnaryCalls& calls, ListenerKind listener) {
  using Route = UnaryCalls::Route;
  int index = 0;
  const auto add = [&](const char* path, const ServedMethod& method) {
    AddMethod(new grpc::internal::RpcServiceMethod(path, method.type, nullptr));
    MarkMethodRawCallback(index++, method.handler);
  };
  const auto serve = [&](auto* create, Route route, const char* name, const char* path,
                         const char* forwarded_path) {
    if (listener == ListenerKind::kClients) {
      add(path, create(calls, name, route));
    } else if (route != Route::kLocal) {
      add(forwarded_path, create(calls, name, Route::kForwarded));
    }
  };
#define KVORUM_SERVE(service, method, call)                                            \
  serve(&Serve<v1::call##Request>, RouteOf<v1::call##Request>(), #service "/" #method, \
        "/kvorum.v1." #service "/" #method, KVORUM_FORWARDED_PACKAGE #service "/" #method);
  KVORUM_CLIENT_METHODS(KVORUM_SERVE)  // an unknown request is missing in metadata/commands.h
#undef KVORUM_SERVE
}

std::set<std::string> ClientServices::Names() {
#define KVORUM_NAME(service, method, call) "kvorum.v1." #service,
  return {KVORUM_CLIENT_METHODS(KVORUM_NAME)};
#undef KVORUM_NAME
}

}  // namespace kvorum::rpc
