#pragma once

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <optional>
#include <string>
#include <type_traits>

#include "server/rpc/transport/security.h"
#include "server/runtime/dispatcher.h"

namespace kvorum::rpc {

// A follower forwards a call by repeating its bytes on the leader's controller listener, under this
// package instead of kvorum.v1. The headers describe the original caller.
#define KVORUM_FORWARDED_PACKAGE "/kvorum.forwarded.v1."

// The calls of a broker's session are forwarded only if the caller asks, because the broker then
// stays on the follower, and its HoldSession call never reaches the leader. DescribeQuorum is never
// refused, so only AsksForLeader forwards it.
template <typename Request>
concept IsForwardableOnRequest =
    IsBrokerCommand<Request> || std::is_same_v<Request, v1::DescribeQuorumRequest> ||
    std::is_constructible_v<controller::BrokerReport, std::in_place_type_t<Request>>;

template <typename Request>
concept IsForwardable =
    (std::is_constructible_v<controller::Command, std::in_place_type_t<Request>> &&
     !IsBrokerCommand<Request>) ||
    std::is_constructible_v<controller::Query, std::in_place_type_t<Request>> ||
    std::is_same_v<Request, v1::AwaitAppliedRequest> ||
    std::is_same_v<Request, v1::AcquireLockRequest> ||
    std::is_same_v<Request, v1::DescribeBalanceRequest> ||
    std::is_same_v<Request, v1::CheckStopRequest>;

// The writes that can travel in a batch, which is answered as a whole. Their work and their
// responses are small whatever they contain.
template <typename Request>
concept IsRelayable = std::is_same_v<Request, v1::PutEntryRequest> ||
                      std::is_same_v<Request, v1::PutExpiringEntryRequest> ||
                      std::is_same_v<Request, v1::UpdateEntryRequest> ||
                      std::is_same_v<Request, v1::DeleteEntryRequest>;

// Returns true if the identity of the caller can be passed to the leader, and it has not opted out.
bool CanForward(const Security& security, const grpc::CallbackServerContext& original);

// Returns true if the caller has said that it cannot reach the leader.
bool AsksForForwarding(const grpc::CallbackServerContext& original);

// Returns true if the caller wants the leader's answer to a read that this node could serve.
bool AsksForLeader(const grpc::CallbackServerContext& original);

// Adds the caller of `original`, and the time that the call has spent here, to `forwarded`.
void DescribeOrigin(const Security& security, const grpc::CallbackServerContext& original,
                    Duration delay, grpc::ClientContext& forwarded);

// Marks the failure of OriginOf, after which the follower tells its client to call the leader.
inline constexpr char kOriginRefusedTrailer[] = "kvorum-origin-refused";

// Returns the deadline and the original caller of a forwarded call. Fails if the sender may not
// speak for that caller.
absl::StatusOr<RequestContext> OriginOf(Security& security, grpc::CallbackServerContext& forwarded);

// Returns the time that a forwarded call has spent on the follower.
uint32_t ForwardingDelayMsOf(const grpc::CallbackServerContext& forwarded);

// Adds that time to the age of `command` if it is a retry (guarantee W3).
void AddForwardingDelay(uint32_t delay_ms, controller::Command& command);

// Returns the result of a call that the leader may have received.
grpc::Status UnknownForwardedOutcome();

}  // namespace kvorum::rpc
