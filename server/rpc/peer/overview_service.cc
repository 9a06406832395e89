#include "server/rpc/peer/overview_service.h"

#include "server/rpc/transport/status_codec.h"

namespace kvorum::rpc {

grpc::ServerUnaryReactor* OverviewServiceImpl::GetOverview(grpc::CallbackServerContext* context,
                                                           const grpc::ByteBuffer* request,
                                                           grpc::ByteBuffer* response) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  const auto parsed = ParseRequest<v1::GetOverviewRequest>(request);
  absl::Status status = parsed.status();
  if (status.ok()) {
    status = security_->CheckCaller(*context, NodeId(parsed->node_id()));
  }
  if (!status.ok()) {
    reactor->Finish(ToGrpcStatus(status));
    return reactor;
  }
  source_([reactor, response](const absl::StatusOr<v1::GetOverviewResponse>& overview) {
    if (overview.ok()) {
      WriteResponse(*overview, response);
    }
    reactor->Finish(ToGrpcStatus(overview.status()));
  });
  return reactor;
}

}  // namespace kvorum::rpc
