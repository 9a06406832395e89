#pragma once

#include <atomic>
#include <future>
#include <optional>
#include <string>
#include <vector>

#include "client/common/tls/stores.h"
#include "server/base/time.h"
#include "server/config/host_port.h"
#include "server/kafka/client/kraft_probe.h"

namespace kvorum::kafka {

// Looks for a KRaft leader in the background, because an unreachable address takes seconds. Owned
// by KraftController; main thread only.
class KraftWatch {
 public:
  KraftWatch(std::string cluster_id, tls::Credentials own);
  ~KraftWatch() { is_stopped_ = true; }
  KraftWatch(const KraftWatch&) = delete;
  KraftWatch& operator=(const KraftWatch&) = delete;

  // Asks `addresses` if a search is due. Returns the last leader that any search has found.
  const std::optional<KraftLeader>& Poll(const std::vector<HostPort>& addresses);

 private:
  const std::string cluster_id_;
  const tls::Credentials own_;
  std::optional<KraftLeader> leader_;
  TimePoint next_search_;
  std::atomic<bool> is_stopped_ = false;
  std::future<absl::StatusOr<KraftLeader>> search_;  // last, because it uses the other members
};

}  // namespace kvorum::kafka
