#include "server/kafka/take_over/kraft_watch.h"

#include <chrono>
#include <utility>

#include "server/runtime/clock.h"

namespace kvorum::kafka {

KraftWatch::KraftWatch(std::string cluster_id, tls::Credentials own)
    : cluster_id_(std::move(cluster_id)), own_(std::move(own)) {}

const std::optional<KraftLeader>& KraftWatch::Poll(const std::vector<HostPort>& addresses) {
  constexpr Duration kSearchInterval = std::chrono::seconds(2);
  if (search_.valid() && search_.wait_for(Duration::zero()) != std::future_status::timeout) {
    if (const absl::StatusOr<KraftLeader> found = search_.get(); found.ok()) {
      leader_ = *found;
    }
    next_search_ = ReadSteadyTime() + kSearchInterval;
  }
  if (!search_.valid() && ReadSteadyTime() >= next_search_) {
    search_ = std::async(
        [this, addresses] { return FindKraftLeader(addresses, cluster_id_, own_, is_stopped_); });
  }
  return leader_;
}

}  // namespace kvorum::kafka
