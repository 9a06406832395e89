#pragma once

#include <string>

#include "kvorum/v1/cluster.pb.h"
#include "server/bootstrap/claim_store.h"
#include "server/config/listeners.h"
#include "server/rpc/transport/listening_server.h"

// Describes a controller's identity and addresses.
namespace kvorum {

// Describes a controller that belongs to no cluster yet, and will be `replica`.
v1::DescribeNodeResponse DescribeSelf(const ServerConfig& config, const ReplicaKey& replica);

// Describes a controller whose directory is formatted.
v1::DescribeNodeResponse DescribeMember(const ServerConfig& config,
                                        const MetaProperties& properties,
                                        ClaimState birth = ClaimState::kConfirmed);

// Returns the addresses for gRPC. If Kafka's protocol shares a port with it, `kafka` receives
// those connections. By default they are closed.
rpc::Listeners ListenersOf(const ServerConfig& config, ConnectionAcceptor::Handler kafka = nullptr);

// Returns a text such as "node=1 clients=c1:7400 controllers=0.0.0.0:7401 http=127.0.0.1:7402".
std::string ListenersText(const ServerConfig& config, NodeId node_id);

}  // namespace kvorum
