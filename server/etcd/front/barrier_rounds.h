#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "server/etcd/front/ports.h"

namespace kvorum::etcd {

// Shares one call to the leader among all reads, or all lease queries, that arrived before it was
// sent. One call is in flight. After a failure its requests wait for the next one, so an election
// fails none. They are answered in order.
class BarrierRounds {
 public:
  static constexpr Duration kRetryPause = std::chrono::milliseconds(10);

  struct Request {
    std::shared_ptr<const OneWayFlag> is_cancelled;
    std::optional<v1::LeaseQuery> lease;  // set in the rounds of leases
    bool waits_for_image = true;          // until this member has applied the leader's offset
    std::function<void(const v1::LeaseAnswer&)> done;
  };

  BarrierRounds(BarrierKind kind, Backend& backend) : kind_(kind), backend_(backend) {}

  void Add(Request request) { unsent_.push_back(std::move(request)); }
  // Starts a round, unless one is in flight or no request waits.
  void Flush();
  // Returns false if the round has failed. No other starts until Resume is called.
  bool OnFinished(const absl::StatusOr<v1::ReadBarrierResponse>& response, Offset applied);
  void Resume() { is_busy_ = false; }
  void OnApplied(Offset applied);

 private:
  struct Answered {
    Offset offset;
    Request request;
    v1::LeaseAnswer answer;
  };

  const BarrierKind kind_;
  Backend& backend_;
  std::deque<Request> unsent_;
  std::vector<Request> in_flight_;
  std::deque<Answered> unapplied_;
  bool is_busy_ = false;
};

}  // namespace kvorum::etcd
