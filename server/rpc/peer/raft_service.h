#pragma once

#include <memory>
#include <utility>

#include "kvorum/v1/raft.grpc.pb.h"
#include "server/rpc/transport/message_codec.h"
#include "server/rpc/transport/security.h"
#include "server/runtime/node_runner.h"

namespace kvorum::rpc {

// What controllers ask each other, on their listener: decodes, posts, encodes. A status but OK
// means that the request was malformed or was not taken; every outcome of the protocol is in the
// response. Owned by GrpcServer; called by gRPC's threads, answers from node's loop.
class RaftServiceImpl final
    : public RawMethods<v1::RaftService::Service, v1::RaftService::WithRawCallbackMethod_Vote,
                        v1::RaftService::WithRawCallbackMethod_BeginQuorumEpoch,
                        v1::RaftService::WithRawCallbackMethod_EndQuorumEpoch,
                        v1::RaftService::WithRawCallbackMethod_Fetch,
                        v1::RaftService::WithRawCallbackMethod_FetchStream,
                        v1::RaftService::WithRawCallbackMethod_FetchSnapshot,
                        v1::RaftService::WithRawCallbackMethod_ReadBarrier,
                        v1::RaftService::WithRawCallbackMethod_ForwardWrites,
                        v1::RaftService::WithRawCallbackMethod_UpdateRaftVoter> {
 public:
  using Context = grpc::CallbackServerContext;
  using Reactor = grpc::ServerUnaryReactor;
  using Bytes = grpc::ByteBuffer;

  RaftServiceImpl(NodeRunner& runner, std::shared_ptr<Security> security)
      : runner_(runner), security_(std::move(security)) {}

  Reactor* Vote(Context* context, const Bytes* request, Bytes* response) override;
  Reactor* BeginQuorumEpoch(Context* context, const Bytes* request, Bytes* response) override;
  Reactor* EndQuorumEpoch(Context* context, const Bytes* request, Bytes* response) override;
  Reactor* Fetch(Context* context, const Bytes* request, Bytes* response) override;
  grpc::ServerBidiReactor<Bytes, Bytes>* FetchStream(Context* context) override;
  Reactor* FetchSnapshot(Context* context, const Bytes* request, Bytes* response) override;
  Reactor* ReadBarrier(Context* context, const Bytes* request, Bytes* response) override;
  Reactor* ForwardWrites(Context* context, const Bytes* request, Bytes* response) override;
  Reactor* UpdateRaftVoter(Context* context, const Bytes* request, Bytes* response) override;

 private:
  class Fetches;

  // Serves a call that is for the node rather than for Raft.
  template <typename Request, typename Response>
  using NodeMethod = void (Node::*)(Now, const Request&, Node::Done<Response>);
  template <typename Request, typename Response>
  Reactor* CallNode(Context* context, const Bytes* request, Bytes* response, Lane lane,
                    NodeMethod<Request, Response> method);

  // `request` is carried out if its sender is who called.
  template <typename Request, typename Replier>
  void Answer(const Context& context, const Bytes* request, const Replier& reply);
  template <typename Request, typename Response, typename CoreResponse>
  Reactor* Handle(Context* context, const Bytes* request, Bytes* response);

  NodeRunner& runner_;
  const std::shared_ptr<Security> security_;
};

}  // namespace kvorum::rpc
