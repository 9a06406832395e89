#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/base/time.h"
#include "server/rpc/transport/security.h"

namespace kvorum::rpc {

// Looks for every one of `voters` where the list says that the other controllers reach it, all at
// once and for `limit` at most. OK if each was found there; else VOTER_UNREACHABLE, which says of
// each of the others what was found instead. `done` comes once, on a thread of its own.
void CheckVotersAreThere(const std::vector<v1::ClusterVoter>& voters, Duration limit,
                         std::shared_ptr<Security> security,
                         std::function<void(absl::Status)> done);

}  // namespace kvorum::rpc
