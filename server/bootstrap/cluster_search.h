#pragma once

#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/config/server_config.h"
#include "server/rpc/transport/security.h"

namespace kvorum {

// Asks all bootstrap servers, in rounds, for the cluster that an empty directory should join. Main
// thread only. The destructor waits for the current round, which takes at most a second.
class ClusterSearch {
 public:
  static constexpr Duration kPollInterval = std::chrono::milliseconds(100);

  // `config` must outlive this.
  ClusterSearch(const ServerConfig& config, const ReplicaKey& self,
                std::shared_ptr<rpc::Security> security)
      : config_(config), self_(self), security_(std::move(security)) {}

  // Returns the result of a round, or nullopt while one is in progress. Only an Unavailable error
  // is temporary. It does not block.
  std::optional<absl::StatusOr<v1::JoinRequest>> Poll();

 private:
  using Answer = absl::StatusOr<v1::DescribeNodeResponse>;

  absl::StatusOr<v1::JoinRequest> Choose(const std::vector<Answer>& answers) const;
  // Fails if this directory must not join the cluster of `member`.
  absl::Status CheckIdentity(const v1::DescribeNodeResponse& member) const;

  const ServerConfig& config_;
  const ReplicaKey self_;
  const std::shared_ptr<rpc::Security> security_;
  std::vector<std::future<Answer>> round_;
};

}  // namespace kvorum
