#pragma once

#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <utility>
#include <vector>

#include "client/grant.h"
#include "kvorum/v1/broker.pb.h"

namespace kvorum::client {

// Tracks a node's grants, and decides which callback each partition needs next. It uses no threads
// and reads no clock, so the simulator runs it too. Owned by Ownership; not thread-safe.
class PartitionTable {
 public:
  using Time = std::chrono::nanoseconds;

  // The queue in which a partition waits. The first five are for callbacks. A prepared partition
  // becomes ready when the node has the capacity to open it, unless it is only a standby.
  enum Step : uint8_t {
    kClose,
    kOpen,
    kCancel,
    kPrepare,
    kPrepareStandby,  // its task has the step kPrepare
    kPrepared,
    kReady,
    kStandby,
    kNone
  };
  // The first and last of a range of steps. Each group has its own `concurrency` slots, and its
  // earlier steps take precedence.
  using Group = std::array<Step, 2>;
  static constexpr Group kServing = {kClose, kOpen};
  static constexpr Group kPreparing = {kCancel, kPrepareStandby};

  // A running callback.
  struct Task {
    Step step = kNone;
    Shard shard;
    int64_t token = 0;  // for kOpen and kClose
    Time start{};
    bool needs_preparing = false;  // a kOpen step calls `on_prepare` first
    std::string topic_id = {};     // see Grant
  };

  PartitionTable(int concurrency, bool has_on_prepare)
      : concurrency_(concurrency), has_on_prepare_(has_on_prepare) {}

  bool empty() const { return rows_.empty(); }
  bool HasOpenGrant() const;
  // Returns the grant if it is open and valid.
  std::optional<Grant> Find(const std::string& topic, int32_t partition, Time now) const;
  // Returns the number of partitions from the topic's newest grant, or 0.
  int32_t PartitionCountOf(const std::string& topic) const;
  std::stop_token LossOf(const Grant& grant, Time now);
  // Returns the sources of the tokens whose grants have ended, for the caller to stop.
  std::vector<std::stop_source> TakeLosses() { return std::exchange(losses_, {}); }

  // --- instructions ---
  void Add(const Shard& shard, int64_t token, std::string topic_id = {});
  void LoseIf(const std::function<bool(const Shard&, int64_t token)>& is_lost);
  void LoseAll();
  // Sets the grants to release. An open one is served until its `on_lost` begins. Returns how many
  // of them the node still holds.
  size_t SetRevoked(const std::set<int64_t>& tokens, Time now);
  // Notes the claims that the controller no longer holds. No other node waits for these.
  void EndClaims(const std::function<bool(int64_t token)>& has_ended);
  // Sets the partitions to prepare. One that changes between the two sets stays prepared.
  void SetIncoming(const std::set<Shard>& incoming, const std::set<Shard>& standbys);
  void SetValidUntil(Time end) { valid_until_ = end; }
  Time valid_until() const { return valid_until_; }
  void LoseIfExpired(Time now);

  // --- callbacks ---
  bool HasWork(const Group& group) const { return NextRow(group) != nullptr; }
  // Returns the group's next task, which must be passed to Finish or AbandonIfEnded.
  std::optional<Task> Start(const Group& group, Time now);
  // Ends a kOpen task after its `on_prepare`, if the grant has ended meanwhile. Returns true if so.
  bool AbandonIfEnded(const Task& task, Time now);
  void Finish(const Task& task, bool has_succeeded, Time now);

  // --- reports ---
  void DeclinePreparationsBefore(Time latest_start);
  // Sets the tokens and the progress of `request`.
  void Report(Time lease, Time now, v1::ClaimPartitionsRequest& request);
  // Adds to the grant's total, unless the grant has ended or `amount` is negative or not finite.
  void AddLoad(const Grant& grant, double amount);
  void ReportLoad(Time now, v1::LoadReport& report) const;
  // Forgets the declines that the controller has received.
  void Acknowledge(const v1::ClaimPartitionsRequest& request);
  // Returns true if the next report has another ready partition.
  bool CanPromote(Time now) const { return !queues_[kPrepared].empty() && SpareCapacity(now) > 0; }
  bool IsPreparedStandby(const Shard& shard) const;
  // Returns true if the node must let its lease expire.
  bool IsStuck(Time lease, Time now) const;

 private:
  using Key = std::pair<std::string, int32_t>;

  // A grant, until the application has finished with it.
  struct Tenure {
    Shard shard;
    int64_t token = 0;
    std::string topic_id;  // see Grant
    bool is_open = false;  // `on_gained` has returned
    bool is_lost = false;
    bool has_claim = true;          // see EndClaims
    Time revoked_at = Time::max();  // since when the controller has asked for its release
    std::stop_source loss{std::nostopstate};
    double load = 0;

    bool must_close() const { return is_lost || revoked_at != Time::max(); }
  };

  // One partition. At most one of its callbacks runs at a time.
  struct Row {
    Key key;
    std::optional<Tenure> current;  // its opening has begun
    std::optional<Tenure> queued;
    std::optional<Shard> incoming;
    bool is_standby = false;        // `incoming` is only a standby
    std::optional<Shard> prepared;  // `on_gained` or `on_cancelled` must follow
    Step step = kNone;
    uint64_t place = 0;  // in the queue of `step`
  };

  Row& RowOf(const Shard& shard);
  // Returns the row that the group serves next, or null.
  Row* NextRow(const Group& group) const;
  // Calls `change` for each row, and schedules those for which it returns true.
  void ChangeRows(const std::function<bool(Row&)>& change);
  void Lose(Tenure& tenure);
  void Decline(Row& row);
  // Puts the row into the queue that it needs, or destroys it if it is empty.
  void Schedule(Row& row);
  Step NextStep(const Row& row) const;
  void Enqueue(Row& row, Step step);
  std::vector<Task> StartedBefore(const Group& steps, Time time) const;
  void NoteOpening(Time start, Time now);
  int64_t SpareCapacity(Time now) const;

  const int concurrency_;
  const bool has_on_prepare_;
  std::map<Key, Row> rows_;
  std::array<std::map<uint64_t, Row*>, kNone> queues_;
  uint64_t last_place_ = 0;
  std::map<Key, Task> running_;
  std::map<Shard, bool> incoming_;  // true for a standby
  std::set<int64_t> declined_tokens_;
  std::set<Shard> declined_shards_;
  std::map<std::string, int32_t> partition_counts_;
  std::vector<std::stop_source> losses_;
  Time valid_until_ = Time::max();
  // The openings since the last slow one or idle period.
  int64_t fast_count_ = 0;
  Time fast_time_{};
  Time last_opened_{};
};

std::set<Shard> ToShards(const google::protobuf::RepeatedPtrField<v1::PartitionSet>& sets);

}  // namespace kvorum::client
