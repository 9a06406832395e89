#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string_view>

#include "server/kafka/front/cluster_state.h"

namespace kvorum::kafka {

// Holds a broker's writes until this leader has accepted its metadata log, because a broker of
// another history would get producer ids that are in use (metadata rule C18). Owned by Front.
class BrokerGate {
 public:
  // After a failover, a broker's first Fetch can arrive shortly after its other requests.
  static constexpr Duration kMaxWait = std::chrono::seconds(1);

  BrokerGate(const ClusterState& state, Host& host) : state_(state), host_(host) {}

  // A broker uses its id as its client id. Returns nullopt for any other client id.
  static std::optional<BrokerId> BrokerOf(std::string_view client_id);

  // Records a Fetch of `broker`, and whether this leader serves it.
  void OnFetch(BrokerId broker, bool is_accepted);
  // Returns false if this is the active controller, and no broker has registered or fetched with
  // this id.
  bool MayBeBroker(BrokerId broker) const;
  // Calls `done` with true once the broker's log is accepted. Calls it with false after kMaxWait,
  // or at once on a standby.
  void Await(ConnectionId connection, BrokerId broker, std::function<void(bool)> done);
  // Drops the connection's waiting request.
  void OnClosed(ConnectionId connection);

  // Call it when the state has changed, and at NextDeadline().
  void Poll();
  TimePoint NextDeadline() const { return next_deadline_; }

 private:
  struct Waiter {
    ConnectionId connection = 0;
    TimePoint deadline;
    std::function<void(bool)> done;
  };

  bool IsAccepted(BrokerId broker) const;

  const ClusterState& state_;
  Host& host_;
  std::map<BrokerId, std::optional<Epoch>> accepted_in_;  // of every broker that has fetched
  std::multimap<BrokerId, Waiter> waiters_;               // at most one for each connection
  TimePoint next_deadline_ = kNever;
};

}  // namespace kvorum::kafka
