#include "server/rpc/peer/raft_service.h"

#include <type_traits>
#include <utility>
#include <variant>

#include "server/base/status_macros.h"
#include "server/rpc/peer/raft_codec.h"
#include "server/rpc/peer/raft_methods.h"
#include "server/rpc/transport/message_codec.h"

namespace kvorum::rpc {
namespace {

// Returns the request if its sender is the caller.
template <typename Request>
absl::StatusOr<Request> AdmitRequest(Security& security, const Evidence& caller,
                                     std::string_view bytes) {
  Request request;
  KVORUM_RETURN_IF_ERROR(ParseRequest(bytes, request));
  KVORUM_RETURN_IF_ERROR(security.CheckCaller(caller, NodeId(request.header().sender().node_id())));
  return request;
}

// Returns true if encoding the answer would hold the node loop noticeably.
bool IsLarge(const raft::RaftResponse& answer) {
  constexpr size_t kMaxBytesOnNodeLoop = size_t{256} << 10;
  size_t bytes = 0;
  if (const auto* fetched = std::get_if<raft::FetchResponse>(&answer)) {
    for (const RecordBatch& batch : fetched->batches) {
      bytes += batch.encoded_size();
    }
  }
  return bytes > kMaxBytesOnNodeLoop;
}

template <typename Response>
std::string Serialize(const raft::RaftResponse& answer) {
  using CoreResponse = typename decltype(Decode(Response()))::value_type;
  Response response;
  Encode(std::get<CoreResponse>(answer), response);
  return response.SerializeAsString();
}

// Serves a method whose messages belong to the consensus core.
template <typename Request, typename Response>
RaftService::Method ForCore(RaftMethod<Request, Response> method, NodeRunner& runner,
                            http::SharedLoop& loop, const std::shared_ptr<Security>& security) {
  return {method.path, [&runner, &loop, security](const Evidence& caller, std::string_view bytes,
                                                  RaftService::Reply reply) {
            const absl::StatusOr<Request> request = AdmitRequest<Request>(*security, caller, bytes);
            auto decoded = request.ok() ? Decode(*request) : request.status();
            if (!decoded.ok()) {
              return reply(decoded.status());
            }
            runner.Call(
                Lane::kUrgent,
                [&loop, reply = std::move(reply)](const auto& answer) {
                  if constexpr (std::is_same_v<decltype(answer), const absl::Status&>) {
                    reply(answer);
                  } else if (IsLarge(answer)) {
                    const MutexLock lock(loop.mutex());
                    loop.Defer([reply, answer] { reply(Serialize<Response>(answer)); });
                  } else {
                    reply(Serialize<Response>(answer));
                  }
                },
                [message = raft::RaftRequest(*std::move(decoded))](Node& node, Now now,
                                                                   auto done) mutable {
                  node.HandleRaftRequest(now, std::move(message), std::move(done));
                });
          }};
}

// Serves a method that the node handles itself.
template <typename Request, typename Response>
RaftService::Method ForNode(RaftMethod<Request, Response> method, NodeRunner& runner,
                            const std::shared_ptr<Security>& security, Lane lane,
                            void (Node::*handle)(Now, const Request&, Node::Done<Response>)) {
  return {method.path,
          [&runner, security, lane, handle](const Evidence& caller, std::string_view bytes,
                                            RaftService::Reply reply) {
            absl::StatusOr<Request> request = AdmitRequest<Request>(*security, caller, bytes);
            if (!request.ok()) {
              return reply(request.status());
            }
            const auto sender = static_cast<uint64_t>(request->header().sender().node_id());
            runner.Call(
                lane,
                [reply = std::move(reply)](const absl::StatusOr<Response>& response) {
                  response.ok() ? reply(response->SerializeAsString()) : reply(response.status());
                },
                [handle, message = *std::move(request)](Node& node, Now now, auto done) {
                  (node.*handle)(now, message, std::move(done));
                },
                sender);
          }};
}

}  // namespace

RaftService::RaftService(NodeRunner& runner, http::SharedLoop& loop,
                         const std::shared_ptr<Security>& security, Method relay)
    : methods_{ForCore(kFetch, runner, loop, security), std::move(relay),
               // A barrier is urgent, because it stands for many reads.
               ForNode(kReadBarrier, runner, security, Lane::kUrgent, &Node::HandleReadBarrier),
               ForNode(kForwardWrites, runner, security, Lane::kClient, &Node::HandleForwardWrites),
               ForCore(kVote, runner, loop, security),
               ForCore(kBeginQuorumEpoch, runner, loop, security),
               ForCore(kEndQuorumEpoch, runner, loop, security),
               ForCore(kFetchSnapshot, runner, loop, security),
               ForCore(kUpdateRaftVoter, runner, loop, security)} {}

}  // namespace kvorum::rpc
