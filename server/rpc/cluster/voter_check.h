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
  std::string other_directory_id{};  // set if the node answers with this data directory
  v1::ProcessHealth process{};       // as the voter reports it, if it was found
};

// Checks that `voter` answers at its controller endpoint, and blocks for at most `limit`. It opens
// `channel` if that is null, and resets it if the check fails.
VoterCheck CheckVoter(const v1::ClusterVoter& voter, Duration limit, Security& security,
                      std::shared_ptr<grpc::Channel>& channel);

// Checks in parallel, for at most `limit`, that every voter answers at its controller endpoint. The
// result is OK, or VOTER_UNREACHABLE with the cause for each failed voter. `done` is called once,
// on a new thread. If no thread can be started, it is called at once with ResourceExhausted.
void CheckVotersAreThere(const std::vector<v1::ClusterVoter>& voters, Duration limit,
                         std::shared_ptr<Security> security,
                         std::function<void(absl::Status)> done);

}  // namespace kvorum::rpc
