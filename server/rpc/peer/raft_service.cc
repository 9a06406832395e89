#include "server/rpc/peer/raft_service.h"

#include <optional>
#include <utility>
#include <variant>

#include "server/base/overloaded.h"
#include "server/rpc/peer/raft_codec.h"
#include "server/rpc/transport/status_codec.h"

namespace kvorum::rpc {
namespace {

template <typename CoreResponse, typename Response>
void WriteAnswer(const raft::RaftResponse& answer, grpc::ByteBuffer* bytes) {
  Response message;
  Encode(std::get<CoreResponse>(answer), message);
  WriteResponse(message, bytes);
}

template <typename CoreResponse, typename Response>
struct RaftReplier {
  grpc::ServerUnaryReactor* reactor;
  grpc::ByteBuffer* response;

  void operator()(const raft::RaftResponse& answer) const {
    WriteAnswer<CoreResponse, Response>(answer, response);
    reactor->Finish(grpc::Status::OK);
  }
  void operator()(const absl::Status& refused) const { reactor->Finish(ToGrpcStatus(refused)); }
};

template <typename Request>
std::optional<NodeId> SenderOf(const Request& request) {
  return NodeId(request.header().sender().node_id());
}

}  // namespace

using Reactor = grpc::ServerUnaryReactor;

template <typename Request, typename Replier>
void RaftServiceImpl::Answer(const Context& context, const Bytes* request, const Replier& reply) {
  const absl::StatusOr<Request> parsed = ParseRequest<Request>(request);
  if (!parsed.ok()) {
    reply(parsed.status());
    return;
  }
  absl::Status status = security_->CheckCaller(context, SenderOf(*parsed));
  auto decoded = Decode(*parsed);
  status.Update(decoded.status());
  if (!status.ok()) {
    reply(status);
    return;
  }
  runner_.Call(
      Lane::kUrgent, reply,
      [message = raft::RaftRequest(*std::move(decoded))](Node& node, Now now, auto done) mutable {
        node.HandleRaftRequest(now, std::move(message), std::move(done));
      });
}

template <typename Request, typename Response, typename CoreResponse>
Reactor* RaftServiceImpl::Handle(Context* context, const Bytes* request, Bytes* response) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  Answer<Request>(*context, request, RaftReplier<CoreResponse, Response>{reactor, response});
  return reactor;
}

// One call of FetchStream: reads, waits for the node, writes, and only then reads again, so it
// needs no lock. Owns itself until OnDone.
class RaftServiceImpl::Fetches final : public grpc::ServerBidiReactor<Bytes, Bytes> {
 public:
  Fetches(RaftServiceImpl& service, const Context& context) : service_(service), context_(context) {
    StartRead(&request_);
  }

  void OnReadDone(bool ok) override {
    if (!ok) {
      Finish(grpc::Status::OK);
      return;
    }
    service_.Answer<v1::FetchRequest>(
        context_, &request_,
        Overloaded{[this](const absl::Status& refused) { Finish(ToGrpcStatus(refused)); },
                   [this](const raft::RaftResponse& answer) {
                     WriteAnswer<raft::FetchResponse, v1::FetchResponse>(answer, &response_);
                     StartWrite(&response_);
                   }});
  }

  void OnWriteDone(bool ok) override {
    response_.Clear();
    if (ok) {
      StartRead(&request_);
    } else {
      Finish(grpc::Status::CANCELLED);
    }
  }

  void OnDone() override { delete this; }

 private:
  RaftServiceImpl& service_;
  const Context& context_;
  Bytes request_;
  Bytes response_;
};

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* RaftServiceImpl::FetchStream(
    Context* context) {
  return new Fetches(*this, *context);
}

Reactor* RaftServiceImpl::Vote(Context* context, const Bytes* request, Bytes* response) {
  return Handle<v1::VoteRequest, v1::VoteResponse, raft::VoteResponse>(context, request, response);
}

Reactor* RaftServiceImpl::BeginQuorumEpoch(Context* context, const Bytes* request,
                                           Bytes* response) {
  return Handle<v1::BeginQuorumEpochRequest, v1::BeginQuorumEpochResponse,
                raft::BeginQuorumEpochResponse>(context, request, response);
}

Reactor* RaftServiceImpl::EndQuorumEpoch(Context* context, const Bytes* request, Bytes* response) {
  return Handle<v1::EndQuorumEpochRequest, v1::EndQuorumEpochResponse,
                raft::EndQuorumEpochResponse>(context, request, response);
}

Reactor* RaftServiceImpl::Fetch(Context* context, const Bytes* request, Bytes* response) {
  return Handle<v1::FetchRequest, v1::FetchResponse, raft::FetchResponse>(context, request,
                                                                          response);
}

Reactor* RaftServiceImpl::FetchSnapshot(Context* context, const Bytes* request, Bytes* response) {
  return Handle<v1::FetchSnapshotRequest, v1::FetchSnapshotResponse, raft::FetchSnapshotResponse>(
      context, request, response);
}

template <typename Request, typename Response>
Reactor* RaftServiceImpl::CallNode(Context* context, const Bytes* request, Bytes* response,
                                   Lane lane, NodeMethod<Request, Response> method) {
  Reactor* reactor = context->DefaultReactor();
  absl::StatusOr<Request> parsed = ParseRequest<Request>(request);
  const absl::Status status =
      parsed.ok() ? security_->CheckCaller(*context, SenderOf(*parsed)) : parsed.status();
  if (!status.ok()) {
    reactor->Finish(ToGrpcStatus(status));
    return reactor;
  }
  const auto sender = static_cast<uint64_t>(parsed->header().sender().node_id());
  runner_.Call(
      lane,
      [reactor, response](const absl::StatusOr<Response>& answer) {
        if (answer.ok()) {
          WriteResponse(*answer, response);
        }
        reactor->Finish(ToGrpcStatus(answer.status()));
      },
      [method, message = *std::move(parsed)](Node& node, Now now, auto done) {
        (node.*method)(now, message, std::move(done));
      },
      sender);
  return reactor;
}

Reactor* RaftServiceImpl::ReadBarrier(Context* context, const Bytes* request, Bytes* response) {
  // Urgent: one of them stands for many reads.
  return CallNode<v1::ReadBarrierRequest, v1::ReadBarrierResponse>(
      context, request, response, Lane::kUrgent, &Node::HandleReadBarrier);
}

Reactor* RaftServiceImpl::ForwardWrites(Context* context, const Bytes* request, Bytes* response) {
  return CallNode<v1::ForwardWritesRequest, v1::ForwardWritesResponse>(
      context, request, response, Lane::kClient, &Node::HandleForwardWrites);
}

Reactor* RaftServiceImpl::UpdateRaftVoter(Context* context, const Bytes* request, Bytes* response) {
  return Handle<v1::UpdateRaftVoterRequest, v1::UpdateRaftVoterResponse, raft::UpdateVoterResponse>(
      context, request, response);
}

}  // namespace kvorum::rpc
