#include "server/rpc/peer/peer_target.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <grpcpp/support/channel_arguments.h>
#include <net/if.h>
#include <netinet/in.h>

#include <algorithm>

#include "client/common/text/address_text.h"
#include "server/rpc/transport/transport_options.h"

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

}  // namespace

std::string PeerTarget(const SocketAddresses& addresses) {
  const bool is_v4 = std::all_of(addresses.begin(), addresses.end(), [](const SocketAddress& a) {
    return a.storage.ss_family == AF_INET;
  });
  std::vector<std::string> targets;
  for (const SocketAddress& address : addresses) {
    if (address.storage.ss_family == AF_INET6) {
      targets.push_back(TargetOf(reinterpret_cast<const sockaddr_in6&>(address.storage)));
      continue;
    }
    const std::string target = TargetOf(reinterpret_cast<const sockaddr_in&>(address.storage));
    const size_t colon = target.find(':');
    // A target list has one address family. gRPC converts IPv4-mapped addresses back to IPv4.
    targets.push_back(
        is_v4 ? target
              : fmt::format("%5B::ffff:{}%5D{}", target.substr(0, colon), target.substr(colon)));
  }
  return fmt::format("{}:{}", is_v4 ? "ipv4" : "ipv6", fmt::join(targets, ","));
}

std::shared_ptr<grpc::Channel> OpenPeerChannel(const raft::PeerAddress& address,
                                               const SocketAddresses& found,
                                               const Security& security) {
  grpc::ChannelArguments arguments = PeerChannelArguments();
  // The authority is the host name that the listener, or a proxy in front of it, sees.
  arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, JoinHostPort(address.host, address.port));
  if (security.settings().connects_with_tls()) {
    arguments.SetSslTargetNameOverride(address.host);  // the target has only numeric addresses
  }
  return security.CreatePeerChannel(PeerTarget(found), arguments);
}

}  // namespace kvorum::rpc
