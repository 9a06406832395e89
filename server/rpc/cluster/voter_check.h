#pragma once

#include <grpcpp/channel.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/base/time.h"
#include "server/rpc/transport/security.h"

namespace kvorum::rpc {

struct VoterCheck {
  std::string cause;                 // empty if the voter was found
  bool has_empty_directory = false;  // the node answers, but has joined no cluster
};

// Checks that `voter` answers at its controller endpoint, and blocks for at most `limit`. It opens
// `channel` if that is null, and resets it if the check fails.
VoterCheck CheckVoter(const v1::ClusterVoter& voter, Duration limit, Security& security,
                      std::shared_ptr<grpc::Channel>& channel);

// Looks for every one of `voters` where the list says that the other controllers reach it, all at
// once and for `limit` at most. OK if each was found there; else VOTER_UNREACHABLE, which says of
// each of the others what was found instead. `done` comes once, on a thread of its own. If no
// thread can be started, it comes at once with ResourceExhausted.
void CheckVotersAreThere(const std::vector<v1::ClusterVoter>& voters, Duration limit,
                         std::shared_ptr<Security> security,
                         std::function<void(absl::Status)> done);

}  // namespace kvorum::rpc
