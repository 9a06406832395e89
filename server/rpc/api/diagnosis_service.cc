#include "server/rpc/api/diagnosis_service.h"

#include "server/rpc/transport/blocking_call.h"

namespace kvorum::rpc {

absl::Status DiagnosisServiceImpl::Admit(grpc::CallbackServerContext& context,
                                         const char* method) const {
  const absl::StatusOr<CallerPtr> caller = security_->FindCaller(context);
  return caller.ok() ? check_super_user_(caller->get(), method) : caller.status();
}

grpc::ServerUnaryReactor* DiagnosisServiceImpl::Diagnose(grpc::CallbackServerContext* context,
                                                         const grpc::ByteBuffer* request,
                                                         grpc::ByteBuffer* response) {
  absl::Status status = Admit(*context, "DiagnosisService/Diagnose");
  status.Update(ParseRequest<v1::DiagnoseRequest>(request).status());
  return ServeOnPool(worker_, context, response, status,
                     [this] { return absl::StatusOr<v1::DiagnoseResponse>(source_()); });
}

grpc::ServerUnaryReactor* DiagnosisServiceImpl::DescribeTraffic(
    grpc::CallbackServerContext* context, const grpc::ByteBuffer* request,
    grpc::ByteBuffer* response) {
  absl::Status status = Admit(*context, "DiagnosisService/DescribeTraffic");
  const auto parsed = ParseRequest<v1::DescribeTrafficRequest>(request);
  status.Update(parsed.status());
  return ServeOnPool(worker_, context, response, status, [this, parsed] {
    using Answer = absl::StatusOr<v1::DescribeTrafficResponse>;
    return traffic_ == nullptr ? Answer(v1::DescribeTrafficResponse()) : traffic_(*parsed);
  });
}

}  // namespace kvorum::rpc
