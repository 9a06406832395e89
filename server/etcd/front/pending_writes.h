#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "server/etcd/front/ports.h"

namespace kvorum::etcd {

// Collects the writes of a turn for the node, and passes each result to its call.
class PendingWrites {
 public:
  using Done = std::function<void(std::optional<v1::TenantWriteResult>)>;

  explicit PendingWrites(Backend& backend) : backend_(backend) {}

  void Add(v1::TenantWrite write, std::shared_ptr<const OneWayFlag> is_cancelled, Done done) {
    waiting_.emplace_hint(waiting_.end(), ++last_id_, std::move(done));
    unsent_.push_back({last_id_, std::move(write), std::move(is_cancelled)});
  }

  void Flush() {
    if (!unsent_.empty()) {
      backend_.Write(std::exchange(unsent_, {}));
    }
  }

  void OnFinished(WriteFinished finished) {
    if (const auto entry = waiting_.extract(finished.id); !entry.empty()) {
      entry.mapped()(std::move(finished.result));
    }
  }

 private:
  Backend& backend_;
  uint64_t last_id_ = 0;
  std::vector<OutgoingWrite> unsent_;
  std::map<uint64_t, Done> waiting_;
};

}  // namespace kvorum::etcd
