#pragma once

#include <functional>
#include <list>
#include <set>

#include "server/kafka/front/cluster_state.h"
#include "server/kafka/front/fetch_server.h"
#include "server/kafka/front/ports.h"

namespace kvorum::kafka {

// Delays the response to a creation until the brokers know of it, so that a client can use a new
// topic at once. It is a best effort. Owned by Front.
class VisibilityWaits {
 public:
  // A broker fetches again before it has applied what it received.
  static constexpr Duration kApplyTime = std::chrono::milliseconds(10);
  // A waiting response blocks the other requests that the same broker forwards.
  static constexpr Duration kMaxWait = std::chrono::milliseconds(200);

  VisibilityWaits(const ClusterState& state, const FetchServer& fetches, const Host& host)
      : state_(state), fetches_(fetches), host_(host) {}

  // Calls `done` kApplyTime after every unfenced broker that fetches from this leader has confirmed
  // the log up to `end`, but no later than kMaxWait or `deadline`. Calls it at once if there is no
  // such broker.
  void Await(Offset end, TimePoint deadline, std::function<void()> done);
  // Call it after the FetchServer has taken a Fetch.
  void OnFetch(ConnectionId connection, BrokerId broker);

  // Call it when the state has changed, and at NextDeadline().
  void Poll();
  TimePoint NextDeadline() const;

 private:
  struct Waiter {
    Offset end;
    TimePoint due;
    std::set<BrokerId> missing;
    std::function<void()> done;
  };

  bool IsUnfenced(BrokerId broker) const;
  void ShortenIfConfirmed(Waiter& waiter) const;

  const ClusterState& state_;
  const FetchServer& fetches_;
  const Host& host_;
  std::list<Waiter> waiters_;
};

}  // namespace kvorum::kafka
