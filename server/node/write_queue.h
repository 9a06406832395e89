#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <variant>
#include <vector>

#include "server/base/fair_queue.h"
#include "server/base/time.h"
#include "server/metadata/tenants/tenants_image.h"
#include "server/metadata/tenants/work.h"
#include "server/node/forwarded_write.h"

namespace kvorum {

// Holds the writes that wait to be forwarded, and decides which go into the next batch. The tenants
// get equal work, and each has a congestion window. Owned by WriteForwarder; loop thread only.
class WriteQueue {
 public:
  // The shortest wait before a write that the leader has refused is sent again.
  static constexpr Duration kPause = std::chrono::milliseconds(10);

  struct Write {
    ForwardedWrite forwarded;  // `done` is null once it is settled
    TenantId tenant = kNoTenant;
    tenants::Work work;
    TimePoint deadline;
  };

  void Add(Write write);
  // Takes the writes of one batch, which can be none. Each must end in OnSettled or in Return.
  std::vector<Write> TakeBatch(TimePoint now);
  // `round` is the time since the write was taken.
  void OnSettled(TimePoint now, const Write& write, Duration round);
  // Queues a write again that was taken but not executed.
  void Return(Write write);
  // Narrows the windows of the tenants whose writes in `batch` the leader has left unexecuted, so
  // that these do not travel back and forth.
  void SlowDown(TimePoint now, std::span<const Write> batch);
  // Notes that more than one tenant writes to the log.
  void OnContention(TimePoint now);
  // Fails the queued writes whose deadline has passed.
  void Expire(TimePoint now);

  // Returns when TakeBatch has a write, or kNever if that depends on an event.
  TimePoint NextSend() const;
  TimePoint NextExpiry() const;

 private:
  // A tenant's writes that wait or are in flight.
  struct Flow {
    std::deque<Write> queued;  // sorted by deadline
    size_t writes_in_flight = 0;
    tenants::Work work_in_flight;
    size_t window = SIZE_MAX / 2;  // of writes in flight; it grows with each result
    TimePoint resume_at;

    TimePoint NextSend() const;
    void EndFlight(const Write& write);
  };

  std::map<TenantId, Flow> flows_;                            // Expire removes the idle ones
  FairQueue<TenantId, std::monostate, tenants::Work> turns_;  // empty between batches
  TimePoint contended_until_ = TimePoint::min();
};

}  // namespace kvorum
