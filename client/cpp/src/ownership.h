#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "client/cpp/src/partition_table.h"
#include "client/node.h"

namespace kvorum::client {

// Guards a node's PartitionTable, and runs its callbacks on a pool of threads. Times are those of
// TimeSinceBoot. Owned by NodeRuntime; thread-safe, except for Start and Close.
class Ownership {
 public:
  using Time = PartitionTable::Time;
  // Called after each callback, except when it has prepared a standby, which can wait.
  using OnProgress = std::function<void(const Shard&, bool has_failed)>;

  Ownership(const NodeOptions& options, OnProgress on_progress);
  ~Ownership() { Close(); }

  void Start();
  // Ends all grants and preparations, and waits for the callbacks.
  void Close();

  // Calls `change` with the lock held, and then signals the losses and starts the callbacks.
  void Change(const std::function<void(PartitionTable&, Time now)>& change);

  std::optional<Grant> Find(const std::string& topic, int32_t partition) const;
  std::optional<Grant> FindFor(const std::string& topic, std::string_view key) const;
  std::stop_token LossOf(const Grant& grant);
  void AddLoad(const Grant& grant, double amount);

 private:
  // Signals the losses on time, even if all workers are busy.
  void WatchExpiry();
  void Work(const PartitionTable::Group& group);
  // Returns false once the node is closed and has no partitions left.
  bool AwaitWork(const PartitionTable::Group& group);
  // Runs the callbacks of a task, and finishes it. Returns false if one has failed.
  bool Run(const PartitionTable::Task& task);
  bool IsPreparedStandby(const Shard& shard) const;
  std::condition_variable& SignalOf(const PartitionTable::Group& group) {
    return group == PartitionTable::kServing ? has_serving_work_ : has_preparing_work_;
  }

  const NodeOptions& options_;
  const OnProgress on_progress_;
  std::vector<std::thread> threads_;

  mutable std::mutex mutex_;  // guards all below
  std::condition_variable has_serving_work_;
  std::condition_variable has_preparing_work_;
  std::condition_variable closed_;
  PartitionTable table_;
  bool is_closed_ = false;
};

}  // namespace kvorum::client
