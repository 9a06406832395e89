#pragma once

#include <grpcpp/channel.h>

#include <memory>
#include <string>

#include "server/net/host_lookup.h"
#include "server/raft/voter_set.h"
#include "server/rpc/transport/security.h"

namespace kvorum::rpc {

// Returns gRPC's name for an address. It is numeric, because gRPC would resolve a host on its
// polling threads, and keep the answer for 30 seconds.
std::string PeerTarget(const SocketAddress& address);

// Returns a channel to the controller listener at `address`, whose host has resolved to `found`.
// With TLS, the server needs a controller's certificate for that host.
std::shared_ptr<grpc::Channel> OpenPeerChannel(const raft::PeerAddress& address,
                                               const SocketAddress& found,
                                               const Security& security);

// Tries the addresses in `found` kNextAddressDelay apart, which gRPC 1.51 does not, and returns the
// first channel that reaches a server. It returns an untested one once no other is left, or at
// `deadline`, so that the call reports the failure. REQUIRES: `found` is not empty.
std::shared_ptr<grpc::Channel> ConnectToPeer(const raft::PeerAddress& address,
                                             const SocketAddresses& found, TimePoint deadline,
                                             const Security& security);

}  // namespace kvorum::rpc
