#include "server/rpc/peer/peer_client.h"

#include <chrono>
#include <utility>
#include <variant>

#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/overloaded.h"
#include "server/rpc/peer/raft_codec.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {

PeerClient::PeerClient(http::SharedLoop& loop, PeerResponses& responses,
                       std::shared_ptr<Security> security, HostLookup::Resolver resolver)
    : responses_(responses),
      calls_(loop, security, PeerCalls::Services::kRaft, resolver),
      writes_(loop, std::move(security), PeerCalls::Services::kRaft, std::move(resolver)) {}

PeerClient::~PeerClient() { Stop(); }

template <typename Request, typename Response, typename CoreRequest>
void PeerClient::SendAs(RaftMethod<Request, Response> method, const CoreRequest& message,
                        const raft::SendRequest& send) {
  Request request;
  Encode(message, request);
  const NodeId peer = send.to.key.node_id;
  uint64_t& newest = newest_calls_[peer];
  calls_.Cancel(newest);
  newest =
      calls_.Call<Response>(send.to, method.path, request, send.timeout,
                            [this, peer, id = send.id](const absl::StatusOr<Response>& response,
                                                       SocketAddresses addresses) {
                              auto decoded = response.ok() ? Decode(*response) : response.status();
                              if (!decoded.ok()) {
                                return OnFailure(peer, id, decoded.status(), std::move(addresses));
                              }
                              NoteReachable(peer, absl::OkStatus());
                              responses_.OnRaftResponse(peer, id, *std::move(decoded));
                            });
}

void PeerClient::Send(raft::SendRequest send) {
  std::visit(
      Overloaded{
          [&](const raft::VoteRequest& one) { SendAs(kVote, one, send); },
          [&](const raft::BeginQuorumEpochRequest& one) { SendAs(kBeginQuorumEpoch, one, send); },
          [&](const raft::EndQuorumEpochRequest& one) { SendAs(kEndQuorumEpoch, one, send); },
          [&](const raft::FetchRequest& one) { SendAs(kFetch, one, send); },
          [&](const raft::FetchSnapshotRequest& one) { SendAs(kFetchSnapshot, one, send); },
          [&](const raft::UpdateVoterRequest& one) { SendAs(kUpdateRaftVoter, one, send); }},
      send.request);
}

template <typename Request, typename Response>
bool PeerClient::CallLeader(PeerCalls& calls, RaftMethod<Request, Response> method,
                            const raft::Voter& leader, const Request& request, Duration timeout,
                            std::function<void(absl::StatusOr<Response>)> done) {
  return 0 != calls.Call<Response>(
                  leader, method.path, request, timeout,
                  [this, id = leader.key.node_id, method, done = std::move(done)](
                      absl::StatusOr<Response> response, const SocketAddresses& /*addresses*/) {
                    if (!response.ok() && !is_stopping_) {
                      LogFailure(id, method.path, response.status());
                    }
                    done(response.ok() || absl::IsOutOfRange(response.status())
                             ? std::move(response)
                             : absl::UnavailableError(response.status().message()));
                  });
}

void PeerClient::LogFailure(NodeId leader, std::string_view path, const absl::Status& failure) {
  constexpr Duration kInterval = std::chrono::seconds(10);
  const TimePoint now = ReadSteadyTime();
  const MutexLock lock(mutex_);
  TimePoint& next_line = next_lines_.try_emplace({path, failure.code()}, now).first->second;
  if (now < next_line) {
    return;
  }
  next_line = now + kInterval;
  const std::string_view method = path.substr(path.rfind('/') + 1);
  if (absl::IsOutOfRange(failure)) {
    LogWarning("rpc", "peer={} {} has failed: {}; remove the size limit of the proxy in between",
               leader, method, MessageOf(failure));
  } else {
    LogInfo("rpc", "peer={} {} has failed: {}", leader, method, MessageOf(failure));
  }
}

bool PeerClient::SendReadBarrier(const raft::Voter& leader, v1::ReadBarrierRequest request,
                                 BarrierDone done) {
  // A working leader has a majority's confirmation within two round trips.
  return CallLeader(calls_, kReadBarrier, leader, request, std::chrono::seconds(1),
                    std::move(done));
}

bool PeerClient::SendWrites(const raft::Voter& leader,
                            const std::shared_ptr<const v1::ForwardWritesRequest>& request,
                            const WritesDone& done) {
  // The timeout leaves time to repeat a small batch before its writes time out. A large one gets
  // the time to reach the leader and the followers at 8 Mbit/s, because a repetition would only
  // slow such links further.
  constexpr Duration kTimePerByte = std::chrono::microseconds(2);
  const Duration timeout =
      std::chrono::seconds(3) + kTimePerByte * static_cast<int64_t>(request->ByteSizeLong());
  return CallLeader(writes_, kForwardWrites, leader, *request, timeout, done);
}

void PeerClient::OnFailure(NodeId peer, raft::CorrelationId id, const absl::Status& status,
                           SocketAddresses addresses) {
  const auto report = [this, peer, id, status](ProbeResult result) {
    if (!is_stopping_) {
      NoteReachable(peer, status);
      responses_.OnSendFailure(peer, id,
                               result == ProbeResult::kRefused ? raft::SendFailure::kRefused
                                                               : raft::SendFailure::kOther);
    }
  };
  // A broken connection does not show that the process has ended, but a refused one does.
  if (absl::IsUnavailable(status) && !addresses.empty()) {
    probe_.Probe(std::move(addresses), report);
  } else {
    report(ProbeResult::kSilent);
  }
}

void PeerClient::NoteReachable(NodeId peer, const absl::Status& failure) {
  const MutexLock lock(mutex_);
  if (failure.ok() && unreachable_.erase(peer) > 0) {
    LogInfo("rpc", "peer={} is reachable again", peer);
  } else if (!failure.ok() && unreachable_.insert(peer).second) {
    LogInfo("rpc", "peer={} does not answer: {}", peer, MessageOf(failure));
  }
}

void PeerClient::Stop() {
  is_stopping_ = true;
  calls_.Stop();
  writes_.Stop();
  probe_.Stop();
}

}  // namespace kvorum::rpc
