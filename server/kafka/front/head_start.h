#pragma once

#include <set>

#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/publish/committed_update.h"

namespace kvorum::kafka {

// Lets the new leaders of partitions apply a failover before their followers receive it. A follower
// that fetches from its new leader too early gets an error and backs off for
// replica.fetch.backoff.ms, one second by default, and acks=all producers wait for it. This is a
// best effort, because brokers do not report promptly what they have applied. Owned by FetchServer.
class HeadStart {
 public:
  static constexpr Duration kLength = std::chrono::milliseconds(50);
  // The time from the end of one head start to the next, so that no broker can be starved.
  static constexpr Duration kPause = std::chrono::seconds(1);
  // Larger commits get no head start, because decoding them would delay the Kafka loop.
  static constexpr size_t kMaxCommitBytes = size_t{16} << 10;

  void OnCommit(const publish::CommittedUpdate& update, TimePoint now);

  // Returns the time from which `broker` may get further records. It is at most kLength ahead.
  TimePoint ReleaseTime(BrokerId broker) const {
    return followers_.contains(broker) ? end_ : TimePoint::min();
  }

 private:
  std::set<BrokerId> followers_;
  TimePoint end_ = TimePoint::min();
};

}  // namespace kvorum::kafka
