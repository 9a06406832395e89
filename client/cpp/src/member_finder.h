#pragma once

#include <atomic>
#include <future>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/endpoints.h"
#include "kvorum/v1/quorum.pb.h"

namespace kvorum::client {

// Learns the addresses of the voters that are not configured. An address counts only after it has
// answered for the same cluster and generation, so one that is unreachable from here delays no
// call. Owned by Endpoints; thread-safe.
class MemberFinder {
 public:
  explicit MemberFinder(Endpoints& endpoints) : endpoints_(endpoints) {}
  ~MemberFinder() { is_closed_ = true; }

  // Starts a search in the background, unless the last one is recent.
  void RefreshIfDue();
  // Returns the configured endpoints and then the learned ones.
  std::vector<std::string> Candidates() const;
  bool HasLearned() const;

 private:
  void Search();
  std::optional<v1::DescribeClusterResponse> Describe(const std::string& endpoint);
  std::vector<std::string> VerifyVoters(const v1::DescribeClusterResponse& cluster);

  Endpoints& endpoints_;
  std::atomic<bool> is_closed_ = false;
  std::pair<std::string, uint64_t> identity_;  // the cluster id and generation; searches only

  mutable std::mutex mutex_;  // guards all below
  std::vector<std::string> learned_;
  TimePoint next_search_;
  std::future<void> search_;  // last, because its destructor waits
};

}  // namespace kvorum::client
