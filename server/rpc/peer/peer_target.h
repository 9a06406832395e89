#pragma once

#include <grpcpp/channel.h>

#include <memory>
#include <string>

#include "server/net/host_lookup.h"
#include "server/raft/voter_set.h"
#include "server/rpc/transport/security.h"

namespace kvorum::rpc {

// gRPC's name for a controller-listener at these addresses, of which there is one at least.
// Numeric: gRPC looks a name up on its polling threads, and for 30 seconds after an answer not
// again.
std::string PeerTarget(const SocketAddresses& addresses);

// A channel to the controller-listener at `address`, whose host led to `found`. With TLS only who
// has a controller's certificate for that host is spoken to.
std::shared_ptr<grpc::Channel> OpenPeerChannel(const raft::PeerAddress& address,
                                               const SocketAddresses& found,
                                               const Security& security);

}  // namespace kvorum::rpc
