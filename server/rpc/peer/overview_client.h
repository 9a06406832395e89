#pragma once

#include "absl/status/statusor.h"
#include "kvorum/v1/overview.pb.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/raft/voter_set.h"
#include "server/rpc/transport/security.h"

namespace kvorum::rpc {

// Fetches the overview of controller `id` from its controller listener at `address`, on behalf of
// node `self`. Blocks for at most `limit`.
absl::StatusOr<v1::GetOverviewResponse> FetchOverview(NodeId id, const raft::PeerAddress& address,
                                                      NodeId self, Duration limit,
                                                      Security& security);

}  // namespace kvorum::rpc
