#pragma once

#include "server/node/describe_quorum.h"
#include "server/node/node.h"

namespace kvorum {

// Returns the node's view of the quorum. It checks no permission, so the listener that calls it
// must authorize whatever it reveals. REQUIRES: it runs on the node loop.
inline v1::DescribeQuorumResponse DescribeOwnQuorum(const Node& node, Now now) {
  v1::DescribeQuorumResponse quorum = DescribeQuorum(node.core().Describe(), node.peers(), now.now);
  *quorum.mutable_header() = node.serving_state().MakeHeader();
  quorum.set_active_controller(node.active_controller().is_active());
  return quorum;
}

}  // namespace kvorum
