#pragma once

#include "server/net/host_lookup.h"

namespace kvorum::rpc {

enum class PortOwner { kNone, kKraft, kOther };

// Finds out what listens at `address`, in a way that is harmless to KRaft, which takes gRPC's first
// bytes for a request of 1.3 GB. With TLS it only connects, because gRPC sends no data to a server
// that lacks HTTP/2. Returns kNone if a step takes more than two seconds.
PortOwner FindPortOwner(const SocketAddress& address, bool uses_tls);

}  // namespace kvorum::rpc
