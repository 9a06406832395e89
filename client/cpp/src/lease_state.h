#pragma once

#include <optional>
#include <set>
#include <string>
#include <utility>

#include "client/cpp/src/partition_table.h"

namespace kvorum::client {

// The node's side of ClaimPartitions. It builds the requests, and applies the responses to a
// PartitionTable. Several calls can be open at once. It uses no threads and reads no clock, so the
// simulator runs it too. Owned by LeaseKeeper; not thread-safe.
class LeaseState {
 public:
  using Time = PartitionTable::Time;

  // See NodeOptions.
  struct Terms {
    std::set<std::string> topics;
    Time lease{};
    Time prepare_timeout{};
    Time stop_timeout{};
  };

  // One call. The caller sets the request's broker id and epoch.
  struct Renewal {
    int64_t number = 0;
    Time sent{};
    v1::ClaimPartitionsRequest request;
  };

  explicit LeaseState(Terms terms) : terms_(std::move(terms)) {}

  // Returns nullopt if the node is stuck. It then lets its lease expire, so that others take over.
  std::optional<Renewal> Begin(PartitionTable& table, Time now);
  // Returns true if there is already something new to report.
  bool Apply(const Renewal& renewal, const v1::ClaimPartitionsResponse& response,
             PartitionTable& table, Time now);

  // Begins to hand the partitions over.
  void Leave(Time now) { release_at_ = std::min(release_at_, now + terms_.stop_timeout); }
  bool is_stopping() const { return release_at_ != Time::max(); }
  // Returns true if a stopping node has released all claims, or its lease has ended.
  bool HasLeft(Time now) const {
    return is_stopping() && (has_released_all_ || now >= lease_end_.value_or(now));
  }
  bool IsReady(const PartitionTable& table, Time now) const {
    return IsActive(now) && (!is_failing_ || table.HasOpenGrant());
  }
  bool IsProven(const PartitionTable& table, Time now) const {
    return IsActive(now) && (is_proven_ || table.HasOpenGrant());
  }
  // Returns how long a call can be unanswered before the node looks for another leader.
  Time Patience(Time now) const;

 private:
  bool IsActive(Time now) const { return !is_stopping() && now < ready_until_; }

  const Terms terms_;
  int64_t sent_count_ = 0;
  int64_t applied_number_ = 0;
  int64_t highest_token_ = 0;
  std::optional<Time> lease_end_;  // by the last answer, or else by the first call
  Time ready_until_ = Time::min();
  bool is_proven_ = false;  // by the last answer, like the next
  bool is_failing_ = false;
  Time waiting_since_ = Time::max();  // the first call since the last answer
  Time last_wait_{};
  Time release_at_ = Time::max();  // when a stopping node no longer waits for its successors
  bool has_released_all_ = false;
};

}  // namespace kvorum::client
