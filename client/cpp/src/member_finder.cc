#include "client/cpp/src/member_finder.h"

#include <algorithm>
#include <set>
#include <utility>

#include "kvorum/v1/quorum.grpc.pb.h"

namespace kvorum::client {
namespace {

constexpr std::chrono::seconds kMemberSearchInterval{10};
constexpr std::chrono::seconds kMemberTimeout{1};

std::pair<std::string, uint64_t> ClusterIdentityOf(const v1::DescribeClusterResponse& cluster) {
  return {cluster.header().cluster_id(), cluster.header().committed().generation()};
}

}  // namespace

void MemberFinder::RefreshIfDue() {
  const std::scoped_lock lock(mutex_);
  const TimePoint now = TimePoint::Steady::now();
  if (now >= next_search_ && (!search_.valid() || search_.wait_for(std::chrono::seconds(0)) !=
                                                      std::future_status::timeout)) {
    next_search_ = now + kMemberSearchInterval;
    search_ = std::async([this] { Search(); });  // it is skipped if no thread can be started
  }
}

std::vector<std::string> MemberFinder::Candidates() const {
  std::vector<std::string> all = endpoints_.configured();
  const std::scoped_lock lock(mutex_);
  all.insert(all.end(), learned_.begin(), learned_.end());
  return all;
}

bool MemberFinder::HasLearned() const {
  const std::scoped_lock lock(mutex_);
  return !learned_.empty();
}

// The configured endpoints come first, and only they can change the identity.
void MemberFinder::Search() {
  const std::vector<std::string> candidates = Candidates();
  for (size_t i = 0; i < candidates.size(); ++i) {
    const std::optional<v1::DescribeClusterResponse> cluster = Describe(candidates[i]);
    if (cluster.has_value() &&
        (i < endpoints_.configured().size() || ClusterIdentityOf(*cluster) == identity_)) {
      if (const auto before = std::exchange(identity_, ClusterIdentityOf(*cluster));
          !before.first.empty() && before != identity_) {
        endpoints_.FollowLeader(candidates[i]);
      }
      std::vector<std::string> verified = VerifyVoters(*cluster);
      const std::scoped_lock lock(mutex_);
      learned_ = std::move(verified);
      return;
    }
  }
}

std::vector<std::string> MemberFinder::VerifyVoters(const v1::DescribeClusterResponse& cluster) {
  const std::vector<std::string>& configured = endpoints_.configured();
  std::vector<std::string> verified;
  if (std::ranges::count_if(cluster.controllers(), &v1::ControllerNode::voter) <=
      std::ssize(configured)) {
    return verified;
  }
  std::set<std::string> seen(configured.begin(), configured.end());
  std::vector<v1::ControllerNode> nodes(cluster.controllers().begin(), cluster.controllers().end());
  for (size_t i = 0; i < nodes.size(); ++i) {
    const std::string address = nodes[i].client_endpoint();
    if (!nodes[i].voter() || !ParseEndpoints(address).ok() || !seen.insert(address).second) {
      continue;
    }
    if (const auto there = Describe(address);
        there.has_value() && ClusterIdentityOf(*there) == identity_) {
      verified.push_back(address);
      // A follower may know only the leader's address.
      nodes.insert(nodes.end(), there->controllers().begin(), there->controllers().end());
    }
  }
  return verified;
}

std::optional<v1::DescribeClusterResponse> MemberFinder::Describe(const std::string& endpoint) {
  const TimePoint deadline = TimePoint::Steady::now() + kMemberTimeout;
  const std::shared_ptr<grpc::Channel> channel =
      is_closed_ ? nullptr : endpoints_.channels().Connect(endpoint, deadline);
  if (channel == nullptr) {
    return std::nullopt;
  }
  grpc::ClientContext context;
  const CallTimer::Limit limit(endpoints_.call_timer(), context, deadline);
  v1::DescribeClusterResponse response;
  const bool is_ok = v1::QuorumService::Stub(channel).DescribeCluster(&context, {}, &response).ok();
  return is_ok ? std::optional(response) : std::nullopt;
}

}  // namespace kvorum::client
