#include "server/rpc/peer/peer_target.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/client_unary_call.h>
#include <net/if.h>
#include <netinet/in.h>

#include <chrono>
#include <vector>

#include "client/common/text/address_text.h"
#include "server/rpc/transport/transport_options.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

// Formats an address such as "1.2.3.4:7401".
std::string TargetOf(const sockaddr_in& address) {
  char text[INET_ADDRSTRLEN] = {};
  ::inet_ntop(AF_INET, &address.sin_addr, text, sizeof(text));
  return fmt::format("{}:{}", text, ntohs(address.sin_port));
}

// Formats an address such as "[fe80::1%2]:7401", percent-encoded for use in a URI.
std::string TargetOf(const sockaddr_in6& address) {
  char text[INET6_ADDRSTRLEN] = {};
  ::inet_ntop(AF_INET6, &address.sin6_addr, text, sizeof(text));
  const std::string zone =
      address.sin6_scope_id == 0 ? "" : fmt::format("%25{}", address.sin6_scope_id);
  return fmt::format("%5B{}{}%5D:{}", text, zone, ntohs(address.sin6_port));
}

// A proxy without backends accepts connections, and fails every call with UNAVAILABLE.
bool ReachesServer(grpc::Channel& channel) {
  constexpr auto kTimeout = std::chrono::seconds(1);
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kTimeout);
  const grpc::Slice empty;
  grpc::ByteBuffer response;
  const grpc::Status status = grpc::internal::BlockingUnaryCall(
      &channel, {"/grpc.health.v1.Health/Check", grpc::internal::RpcMethod::NORMAL_RPC}, &context,
      grpc::ByteBuffer(&empty, 1), &response);
  return status.error_code() != grpc::StatusCode::UNAVAILABLE;
}

}  // namespace

std::string PeerTarget(const SocketAddress& address) {
  return address.storage.ss_family == AF_INET6
             ? "ipv6:" + TargetOf(reinterpret_cast<const sockaddr_in6&>(address.storage))
             : "ipv4:" + TargetOf(reinterpret_cast<const sockaddr_in&>(address.storage));
}

std::shared_ptr<grpc::Channel> OpenPeerChannel(const raft::PeerAddress& address,
                                               const SocketAddress& found,
                                               const Security& security) {
  grpc::ChannelArguments arguments = PeerChannelArguments();
  // The authority is the host name that the listener, or a proxy in front of it, sees.
  arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, JoinHostPort(address.host, address.port));
  if (security.settings().connects_with_tls()) {
    arguments.SetSslTargetNameOverride(address.host);  // the target is numeric
  }
  return security.CreatePeerChannel(PeerTarget(found), arguments);
}

std::shared_ptr<grpc::Channel> ConnectToPeer(const raft::PeerAddress& address,
                                             const SocketAddresses& found, TimePoint deadline,
                                             const Security& security) {
  // gRPC cannot wait for several channels in a way that can be cancelled, so they take turns.
  constexpr auto kTurn = std::chrono::milliseconds(5);
  std::vector<std::shared_ptr<grpc::Channel>> attempts;
  auto untried = found.begin();
  TimePoint next_attempt = TimePoint::min();
  for (size_t turn = 0;; ++turn) {
    const TimePoint now = ReadSteadyTime();
    if (untried != found.end() && now >= next_attempt) {
      attempts.push_back(OpenPeerChannel(address, *untried++, security));
      next_attempt = now + kNextAddressDelay;
    }
    const auto at = attempts.begin() + static_cast<ptrdiff_t>(turn % attempts.size());
    if ((untried == found.end() && attempts.size() == 1) || now >= deadline) {
      return *at;
    }
    const grpc_connectivity_state state = (*at)->GetState(/*try_to_connect=*/true);
    if (state == GRPC_CHANNEL_READY && ReachesServer(**at)) {
      return *at;
    }
    if (state == GRPC_CHANNEL_READY || state == GRPC_CHANNEL_TRANSIENT_FAILURE) {
      attempts.erase(at);
      next_attempt = TimePoint::min();
    } else {
      (*at)->WaitForStateChange(state, std::chrono::system_clock::now() + kTurn);
    }
  }
}

}  // namespace kvorum::rpc
