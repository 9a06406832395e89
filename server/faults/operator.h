#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace kvorum::client {
class ControllerClient;
}

namespace kvorum::faults {

// Sends the requests of `kvorumd dev` to its own controllers through the public API. Each call
// blocks for at most a few seconds. Owned by FaultInjector. Not thread-safe.
class Operator {
 public:
  // `endpoints`: the client listeners of nodes 1, 2 and so on.
  explicit Operator(std::vector<std::string> endpoints);
  ~Operator();
  Operator(const Operator&) = delete;
  Operator& operator=(const Operator&) = delete;

  // Makes `node` the leader unless it already is, and returns its epoch.
  absl::StatusOr<int32_t> MakeLeader(int32_t node);
  // Unregisters a broker. Also succeeds if it is not registered.
  absl::Status Unregister(int32_t broker_id);

  // Describes, for each leader that has one, a partition whose ISR lacks an active replica.
  std::map<int32_t, std::string> FindIncompleteIsrs();

  // Both write entries of the namespace "kvorum-trouble".
  absl::Status WriteSmallCommit();
  // Writes a commit that streams deliver in parts. The first part adds entries and the last removes
  // those of the previous call, so a copy that missed all or part of it has the wrong entry count.
  absl::Status WriteLargeCommit();

 private:
  const std::unique_ptr<client::ControllerClient> client_;
};

}  // namespace kvorum::faults
