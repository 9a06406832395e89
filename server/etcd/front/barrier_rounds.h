#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "server/base/fair_queue.h"
#include "server/etcd/front/ports.h"

namespace kvorum::etcd {

// Shares one call to the leader among all reads, or all lease queries, that arrived before it was
// sent. Later requests wait for its end, so that they share the next call. Lease queries wait only
// briefly, because the leader must see a renewal in time even while it cannot answer. The requests
// of a failed call are sent again, so an election fails none. The tenants share a round's allowance
// of work equally, and the requests of one tenant are answered in order. Owned by Context; etcd
// loop only.
class BarrierRounds {
 public:
  static constexpr Duration kRetryPause = std::chrono::milliseconds(10);
  static constexpr Duration kMaxLeaseWait = std::chrono::milliseconds(50);

  struct Request {
    std::shared_ptr<const OneWayFlag> is_cancelled;
    std::optional<v1::LeaseQuery> lease;  // set in the rounds of leases
    Work work = {};                       // that the leader needs for `lease`
    bool waits_for_image = true;          // until this member has applied the leader's offset
    std::function<void(const v1::LeaseAnswer&)> done;
  };

  BarrierRounds(BarrierKind kind, Backend& backend, Host& host)
      : kind_(kind), backend_(backend), host_(host) {}

  void Add(Request request);
  // Starts a round for the waiting requests if none is in flight, or else schedules one for leases.
  void Flush();
  void OnFinished(const BarrierFinished& finished, Offset applied);
  void OnApplied(Offset applied);

 private:
  struct Round {
    std::vector<Request> requests;
    std::optional<v1::ReadBarrierResponse> response = std::nullopt;  // waits for an earlier round
  };
  struct Answered {
    Offset offset;
    Request request;
    v1::LeaseAnswer answer;
  };

  // Takes the requests of one round.
  std::vector<Request> TakeUnsent();
  void StartRound();
  // Returns the requests of this round and of all later ones to the queue, which keeps their order.
  void RetryFrom(uint64_t failed);
  void Answer(std::vector<Request> requests, const v1::ReadBarrierResponse& response,
              Offset applied);

  const BarrierKind kind_;
  Backend& backend_;
  Host& host_;
  FairQueue<TenantId, Request, Work> unsent_;
  std::map<uint64_t, Round> rounds_;  // that have been sent, by number
  std::deque<Answered> unapplied_;
  uint64_t last_round_ = 0;
  bool is_paused_ = false;  // after a failure
  bool is_round_scheduled_ = false;
};

}  // namespace kvorum::etcd
