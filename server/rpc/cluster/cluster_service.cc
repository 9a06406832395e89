#include "server/rpc/cluster/cluster_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/rpc/cluster/backup_upload.h"
#include "server/rpc/cluster/voter_check.h"
#include "server/rpc/transport/status_codec.h"

namespace kvorum::rpc {
namespace {

// A host that drops packets must not let the caller wait for its own deadline.
constexpr Duration kVoterCheckLimit = std::chrono::milliseconds(1500);

// Answers with what `answer` makes of the request.
template <typename Request, typename Answer>
grpc::ServerUnaryReactor* Reply(grpc::CallbackServerContext* context, const grpc::ByteBuffer* bytes,
                                grpc::ByteBuffer* response, const Answer& answer) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  const absl::StatusOr<Request> request = ParseRequest<Request>(bytes);
  if (!request.ok()) {
    reactor->Finish(ToGrpcStatus(request.status()));
    return reactor;
  }
  const auto result = answer(*request);
  if (result.ok()) {
    WriteResponse(*result, response);
  }
  reactor->Finish(ToGrpcStatus(result.status()));
  return reactor;
}

}  // namespace

using Reactor = grpc::ServerUnaryReactor;

absl::Status ClusterServiceImpl::Admit(const Context& context, std::optional<NodeId> sender) const {
  return listener_ == ListenerKind::kControllers ? security_->CheckCaller(context, sender)
                                                 : security_->FindCaller(context).status();
}

absl::Status ClusterServiceImpl::AdmitSuperUser(const Context& context,
                                                std::string_view method) const {
  if (listener_ == ListenerKind::kControllers) {
    return security_->CheckCaller(context, std::nullopt);
  }
  KVORUM_ASSIGN_OR_RETURN(const CallerPtr caller, security_->FindCaller(context));
  return check_super_user_(caller.get(), method);
}

Reactor* ClusterServiceImpl::DescribeNode(Context* context, const Bytes* request, Bytes* response) {
  return Reply<v1::DescribeNodeRequest>(
      context, request, response,
      [&](const v1::DescribeNodeRequest&) -> absl::StatusOr<v1::DescribeNodeResponse> {
        KVORUM_RETURN_IF_ERROR(Admit(*context));
        return host_.Describe();
      });
}

Reactor* ClusterServiceImpl::CheckInitialize(Context* context, const Bytes* bytes,
                                             Bytes* response) {
  Reactor* reactor = context->DefaultReactor();
  const auto request = ParseRequest<v1::InitializeRequest>(bytes);
  absl::Status status = request.status();
  status.Update(AdmitSuperUser(*context, "ClusterService/CheckInitialize"));
  if (status.ok()) {
    status = host_.CheckInitialize(*request);
  }
  if (!status.ok()) {
    reactor->Finish(ToGrpcStatus(status));
    return reactor;
  }
  const int32_t self = host_.Describe().self().node_id();
  std::vector<v1::ClusterVoter> others;
  std::copy_if(request->voters().begin(), request->voters().end(), std::back_inserter(others),
               [self](const v1::ClusterVoter& voter) { return voter.node_id() != self; });
  WriteResponse(v1::CheckInitializeResponse(), response);
  CheckVotersAreThere(others, kVoterCheckLimit, security_, [reactor](const absl::Status& checked) {
    reactor->Finish(ToGrpcStatus(checked));
  });
  return reactor;
}

Reactor* ClusterServiceImpl::Initialize(Context* context, const Bytes* request, Bytes* response) {
  return Reply<v1::InitializeRequest>(
      context, request, response,
      [&](const v1::InitializeRequest& message) -> absl::StatusOr<v1::InitializeResponse> {
        KVORUM_RETURN_IF_ERROR(AdmitSuperUser(*context, "ClusterService/Initialize"));
        return host_.Initialize(message);
      });
}

grpc::ServerReadReactor<grpc::ByteBuffer>* ClusterServiceImpl::Restore(Context* context,
                                                                       Bytes* response) {
  return new BackupUpload(host_, AdmitSuperUser(*context, "ClusterService/Restore"), response);
}

Reactor* ClusterServiceImpl::Join(Context* context, const Bytes* request, Bytes* response) {
  return Reply<v1::JoinRequest>(
      context, request, response,
      [&](const v1::JoinRequest& message) -> absl::StatusOr<v1::JoinResponse> {
        KVORUM_RETURN_IF_ERROR(AdmitSuperUser(*context, "ClusterService/Join"));
        return host_.Join(message);
      });
}

Reactor* ClusterServiceImpl::Birth(Context* context, const Bytes* request, Bytes* response) {
  if (listener_ != ListenerKind::kControllers) {
    Reactor* reactor = context->DefaultReactor();
    reactor->Finish({grpc::StatusCode::UNIMPLEMENTED, "served on the controller listener only"});
    return reactor;
  }
  return Reply<v1::BirthRequest>(
      context, request, response,
      [&](const v1::BirthRequest& message) -> absl::StatusOr<v1::BirthResponse> {
        KVORUM_RETURN_IF_ERROR(Admit(*context, NodeId(message.node_id())));
        return host_.Birth(message);
      });
}

}  // namespace kvorum::rpc
