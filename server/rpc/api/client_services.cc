#include "server/rpc/api/client_services.h"

#include <grpcpp/impl/codegen/server_callback_handlers.h>

#include <string_view>
#include <tuple>
#include <type_traits>

#include "kvorum/v1/schema_lists.h"

namespace kvorum::rpc {
namespace {

// The kinds of calls: lane, handler, and whose times are comparable. A method is of the kind whose
// handler takes its request. What keeps brokers alive and what an operator needs when things go
// badly does not wait behind clients.
constexpr std::tuple kCallKinds = {
    CallKind{Lane::kClient, &ClientRequests::HandleCommand, RequestClass::kWrite},
    CallKind{Lane::kClient, &ClientRequests::HandleQuery, RequestClass::kRead},
    CallKind{Lane::kClient, &ClientRequests::HandleAwaitApplied, RequestClass::kPatient},
    CallKind{Lane::kUrgent, &ClientRequests::HandleBrokerReport, RequestClass::kSession},
    CallKind{Lane::kUrgent, &ClientRequests::HandleRenewSession, RequestClass::kSession},
    CallKind{Lane::kClient, &ClientRequests::HandleAcquireLock, RequestClass::kPatient},
    CallKind{Lane::kUrgent, &ClientRequests::HandleDescribeQuorum, RequestClass::kRead},
    CallKind{Lane::kUrgent, &ClientRequests::HandleDescribeCluster, RequestClass::kRead},
    CallKind{Lane::kUrgent, &ClientRequests::HandleQuorumChange, RequestClass::kPatient},
    CallKind{Lane::kUrgent, &ClientRequests::HandleTriggerSnapshot, RequestClass::kPatient},
    CallKind{Lane::kClient, &ClientRequests::HandleDigestMetadata, RequestClass::kPatient},
    CallKind{Lane::kClient, &ClientRequests::HandleListCommits, RequestClass::kPatient},
};

// A method as gRPC's generated services register it.
struct ServedMethod {
  grpc::internal::RpcMethod::RpcType type;
  grpc::internal::MethodHandler* handler;  // for the service to own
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

template <typename Request, size_t kIndex = 0>
ServedMethod Serve(UnaryCalls& calls, std::string_view name) {
  static_assert(kIndex < std::tuple_size_v<decltype(kCallKinds)>,
                "nothing answers this request: name it in server/metadata/commands.h");
  constexpr auto kKind = std::get<kIndex>(kCallKinds);
  using Kind = std::remove_const_t<decltype(kKind)>;
  using Taken = typename Kind::Request;
  if constexpr (std::is_same_v<Request, Taken>) {
    return ServeAs<Kind>(calls, {kKind, name, [](Taken&) {}});
  } else if constexpr (std::is_constructible_v<Taken, std::in_place_type_t<Request>>) {
    return ServeAs<Kind>(calls, {kKind, name, [](Taken& any) { any.template emplace<Request>(); }});
  } else {
    return Serve<Request, kIndex + 1>(calls, name);
  }
}

template <>
ServedMethod Serve<v1::HoldSessionRequest>(UnaryCalls& calls, std::string_view name) {
  return UnaryMethod([&calls, name](auto* context, const auto* request, auto* response) {
    return calls.HoldSession(name, context, request, response);
  });
}

template <>
ServedMethod Serve<v1::DownloadBackupRequest>(UnaryCalls& calls, std::string_view /*name*/) {
  return {grpc::internal::RpcMethod::SERVER_STREAMING,
          new grpc::internal::CallbackServerStreamingHandler<grpc::ByteBuffer, grpc::ByteBuffer>(
              [&calls](auto* context, const auto* request) {
                return calls.DownloadBackup(context, request);
              })};
}

}  // namespace

ClientServices::ClientServices(UnaryCalls& calls) {
  int index = 0;
  const auto add = [&](const char* path, const ServedMethod& method) {
    AddMethod(new grpc::internal::RpcServiceMethod(path, method.type, nullptr));
    MarkMethodRawCallback(index++, method.handler);
  };
#define KVORUM_SERVE(service, method, call) \
  add("/kvorum.v1." #service "/" #method, Serve<v1::call##Request>(calls, #service "/" #method));
  KVORUM_CLIENT_METHODS(KVORUM_SERVE)  // an unknown request is missing in metadata/commands.h
#undef KVORUM_SERVE
}

std::set<std::string> ClientServices::Names() {
#define KVORUM_NAME(service, method, call) "kvorum.v1." #service,
  return {KVORUM_CLIENT_METHODS(KVORUM_NAME)};
#undef KVORUM_NAME
}

}  // namespace kvorum::rpc
