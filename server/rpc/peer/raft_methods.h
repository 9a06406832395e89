#pragma once

#include "kvorum/v1/raft.pb.h"

namespace kvorum::rpc {

// Names a method of RaftService and its messages. The client and the server share these.
template <typename Request, typename Response>
struct RaftMethod {
  const char* path;
};

inline constexpr RaftMethod<v1::VoteRequest, v1::VoteResponse> kVote{"/kvorum.v1.RaftService/Vote"};
inline constexpr RaftMethod<v1::BeginQuorumEpochRequest, v1::BeginQuorumEpochResponse>
    kBeginQuorumEpoch{"/kvorum.v1.RaftService/BeginQuorumEpoch"};
inline constexpr RaftMethod<v1::EndQuorumEpochRequest, v1::EndQuorumEpochResponse> kEndQuorumEpoch{
    "/kvorum.v1.RaftService/EndQuorumEpoch"};
inline constexpr RaftMethod<v1::FetchRequest, v1::FetchResponse> kFetch{
    "/kvorum.v1.RaftService/Fetch"};
inline constexpr RaftMethod<v1::FetchSnapshotRequest, v1::FetchSnapshotResponse> kFetchSnapshot{
    "/kvorum.v1.RaftService/FetchSnapshot"};
inline constexpr RaftMethod<v1::UpdateRaftVoterRequest, v1::UpdateRaftVoterResponse>
    kUpdateRaftVoter{"/kvorum.v1.RaftService/UpdateRaftVoter"};
inline constexpr RaftMethod<v1::ReadBarrierRequest, v1::ReadBarrierResponse> kReadBarrier{
    "/kvorum.v1.RaftService/ReadBarrier"};
inline constexpr RaftMethod<v1::ForwardWritesRequest, v1::ForwardWritesResponse> kForwardWrites{
    "/kvorum.v1.RaftService/ForwardWrites"};
inline constexpr RaftMethod<v1::RelayCallsRequest, v1::RelayCallsResponse> kRelayCalls{
    "/kvorum.v1.RaftService/RelayCalls"};

}  // namespace kvorum::rpc
