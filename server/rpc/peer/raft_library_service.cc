#include "server/rpc/peer/raft_library_service.h"

#include <grpcpp/impl/codegen/server_callback_handlers.h>

#include "server/rpc/transport/status_codec.h"

namespace kvorum::rpc {

RaftLibraryService::RaftLibraryService(const RaftService& service) {
  using Bytes = grpc::ByteBuffer;
  int index = 0;
  for (const RaftService::Method& method : service.methods()) {
    const auto serve = [&method](grpc::CallbackServerContext* context, const Bytes* request,
                                 Bytes* response) {
      grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
      grpc::Slice whole;  // stays empty if the call has no message
      std::ignore = request->DumpToSingleSlice(&whole);
      method.handle(EvidenceOf(*context),
                    {reinterpret_cast<const char*>(whole.begin()), whole.size()},
                    [reactor, response](const absl::StatusOr<std::string>& message) {
                      if (message.ok()) {
                        const grpc::Slice slice(*message);
                        *response = Bytes(&slice, 1);
                      }
                      reactor->Finish(ToGrpcStatus(message.status()));
                    });
      return reactor;
    };
    AddMethod(new grpc::internal::RpcServiceMethod(method.path,
                                                   grpc::internal::RpcMethod::NORMAL_RPC, nullptr));
    MarkMethodRawCallback(index++, new grpc::internal::CallbackUnaryHandler<Bytes, Bytes>(serve));
  }
}

}  // namespace kvorum::rpc
