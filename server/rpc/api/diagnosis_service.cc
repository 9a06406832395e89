#include "server/rpc/api/diagnosis_service.h"

#include "server/rpc/transport/status_codec.h"

namespace kvorum::rpc {

grpc::ServerUnaryReactor* DiagnosisServiceImpl::Diagnose(grpc::CallbackServerContext* context,
                                                         const grpc::ByteBuffer* request,
                                                         grpc::ByteBuffer* response) {
  const absl::StatusOr<CallerPtr> caller = security_->FindCaller(*context);
  absl::Status status = caller.status();
  if (status.ok()) {
    status = check_super_user_(caller->get(), "DiagnosisService/Diagnose");
  }
  status.Update(ParseRequest<v1::DiagnoseRequest>(request).status());
  if (status.ok()) {
    WriteResponse(source_(), response);
  }
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  reactor->Finish(ToGrpcStatus(status));
  return reactor;
}

}  // namespace kvorum::rpc
