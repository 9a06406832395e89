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
#include "server/rpc/transport/blocking_call.h"
#include "server/rpc/transport/status_codec.h"

namespace kvorum::rpc {
namespace {

// A host that drops packets must not let the caller wait for its own deadline.
constexpr Duration kVoterCheckLimit = std::chrono::milliseconds(1500);

// Parses the request and calls `admit` at once, and then calls `answer` on `pool`.
template <typename Request, typename Admit, typename Answer>
grpc::ServerUnaryReactor* Reply(WorkerPool& pool, grpc::CallbackServerContext* context,
                                const grpc::ByteBuffer* bytes, grpc::ByteBuffer* response,
                                const Admit& admit, Answer answer) {
  absl::StatusOr<Request> request = ParseRequest<Request>(bytes);
  const absl::Status admitted = request.ok() ? admit(*request) : request.status();
  return ServeOnPool(pool, context, response, admitted,
                     [request = std::move(request), answer] { return answer(*request); });
}

// Returns the voters of `request` other than `self`.
std::vector<v1::ClusterVoter> OtherVoters(const v1::InitializeRequest& request, int32_t self) {
  std::vector<v1::ClusterVoter> others;
  std::copy_if(request.voters().begin(), request.voters().end(), std::back_inserter(others),
               [self](const v1::ClusterVoter& voter) { return voter.node_id() != self; });
  return others;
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
    KVORUM_RETURN_IF_ERROR(security_->CheckCaller(context, std::nullopt));
  }
  KVORUM_ASSIGN_OR_RETURN(const CallerPtr caller, security_->FindCaller(context, listener_));
  return check_super_user_(caller.get(), method);
}

Reactor* ClusterServiceImpl::DescribeNode(Context* context, const Bytes* request, Bytes* response) {
  return Reply<v1::DescribeNodeRequest>(
      queries_, context, request, response, [&](const auto&) { return Admit(*context); },
      [this](const auto&) { return absl::StatusOr<v1::DescribeNodeResponse>(host_.Describe()); });
}

Reactor* ClusterServiceImpl::CheckInitialize(Context* context, const Bytes* bytes,
                                             Bytes* response) {
  Reactor* reactor = context->DefaultReactor();
  const auto finish = [reactor](const absl::Status& status) {
    reactor->Finish(ToGrpcStatus(status));
  };
  auto request = ParseRequest<v1::InitializeRequest>(bytes);
  absl::Status admitted = request.status();
  admitted.Update(AdmitSuperUser(*context, "ClusterService/CheckInitialize"));
  if (!admitted.ok()) {
    finish(admitted);
    return reactor;
  }
  WriteResponse(v1::CheckInitializeResponse(), response);
  queries_.Submit([this, finish, request = *std::move(request)](const absl::Status& go) {
    if (const absl::Status status = go.ok() ? host_.CheckInitialize(request) : go; !status.ok()) {
      finish(status);
      return;
    }
    const v1::DescribeNodeResponse self = host_.Describe();
    // A controller that starts from KRaft's directory takes its voters from there. Their directory
    // ids also change when a recovery replaces their cluster, so the request's may be outdated.
    if (self.has_kraft_directory()) {
      finish(absl::OkStatus());
      return;
    }
    CheckVotersAreThere(OtherVoters(request, self.self().node_id()), kVoterCheckLimit, security_,
                        finish);
  });
  return reactor;
}

Reactor* ClusterServiceImpl::Initialize(Context* context, const Bytes* request, Bytes* response) {
  return Reply<v1::InitializeRequest>(
      writes_, context, request, response,
      [&](const auto&) { return AdmitSuperUser(*context, "ClusterService/Initialize"); },
      [this](const auto& message) { return host_.Initialize(message); });
}

grpc::ServerReadReactor<grpc::ByteBuffer>* ClusterServiceImpl::Restore(Context* context,
                                                                       Bytes* response) {
  return new BackupUpload(host_, writes_, AdmitSuperUser(*context, "ClusterService/Restore"),
                          response);
}

Reactor* ClusterServiceImpl::Join(Context* context, const Bytes* request, Bytes* response) {
  return Reply<v1::JoinRequest>(
      writes_, context, request, response,
      [&](const auto&) { return AdmitSuperUser(*context, "ClusterService/Join"); },
      [this](const auto& message) { return host_.Join(message); });
}

Reactor* ClusterServiceImpl::Birth(Context* context, const Bytes* request, Bytes* response) {
  if (listener_ != ListenerKind::kControllers) {
    Reactor* reactor = context->DefaultReactor();
    reactor->Finish({grpc::StatusCode::UNIMPLEMENTED, "served on the controller listener only"});
    return reactor;
  }
  return Reply<v1::BirthRequest>(
      writes_, context, request, response,
      [&](const auto& message) { return Admit(*context, NodeId(message.node_id())); },
      [this](const auto& message) { return host_.Birth(message); });
}

Reactor* ClusterServiceImpl::DescribeMove(Context* context, const Bytes* request, Bytes* response) {
  return Reply<v1::DescribeMoveRequest>(
      queries_, context, request, response,
      [&](const auto&) { return security_->CheckCaller(*context, std::nullopt); },
      [this](const auto& message) { return host_.DescribeMove(message); });
}

}  // namespace kvorum::rpc
