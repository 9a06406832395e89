#pragma once

#include <memory>

#include "server/rpc/peer/raft_service.h"
#include "server/runtime/request_observer.h"

namespace kvorum::rpc {

// Returns the leader's side of Relay. It executes the calls of a batch in one turn of the node,
// each as if its caller had sent it. The references must outlive the method.
RaftService::Method MakeRelayMethod(NodeRunner& runner, RequestObserver& observer,
                                    std::shared_ptr<Security> security);

}  // namespace kvorum::rpc
