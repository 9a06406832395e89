#include "server/rpc/api/diagnosis_service.h"

#include "server/rpc/transport/blocking_call.h"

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
  return ServeOnPool(worker_, context, response, status,
                     [this] { return absl::StatusOr<v1::DiagnoseResponse>(source_()); });
}

}  // namespace kvorum::rpc
