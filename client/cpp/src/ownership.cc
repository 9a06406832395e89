#include "client/cpp/src/ownership.h"

#include <algorithm>
#include <utility>

#include "client/router.h"
#include "client/session.h"

namespace kvorum::client {

Ownership::Ownership(const NodeOptions& options, OnProgress on_progress)
    : options_(options),
      on_progress_(std::move(on_progress)),
      table_(options.concurrency, options.on_prepare != nullptr) {}

void Ownership::Start() {
  threads_.emplace_back([this] { WatchExpiry(); });
  for (int i = 0; i < options_.concurrency; ++i) {
    threads_.emplace_back([this] { Work(PartitionTable::kServing); });
    if (options_.on_prepare) {
      threads_.emplace_back([this] { Work(PartitionTable::kPreparing); });
    }
  }
}

void Ownership::Close() {
  Change([this](PartitionTable& table, Time /*now*/) {
    is_closed_ = true;
    table.LoseAll();
  });
  closed_.notify_all();
  for (std::thread& thread : std::exchange(threads_, {})) {
    thread.join();
  }
}

void Ownership::Change(const std::function<void(PartitionTable&, Time)>& change) {
  std::unique_lock lock(mutex_);
  change(table_, TimeSinceBoot());
  for (const PartitionTable::Group& group :
       {PartitionTable::kServing, PartitionTable::kPreparing}) {
    if (is_closed_ || table_.HasWork(group)) {
      SignalOf(group).notify_all();
    }
  }
  std::vector<std::stop_source> losses = table_.TakeLosses();
  lock.unlock();  // a stop callback may call the node
  for (std::stop_source& loss : losses) {
    loss.request_stop();
  }
}

std::optional<Grant> Ownership::Find(const std::string& topic, int32_t partition) const {
  const std::scoped_lock lock(mutex_);
  return table_.Find(topic, partition, TimeSinceBoot());
}

std::optional<Grant> Ownership::FindFor(const std::string& topic, std::string_view key) const {
  const std::scoped_lock lock(mutex_);
  const int32_t count = table_.PartitionCountOf(topic);
  return count == 0 ? std::nullopt : table_.Find(topic, PartitionFor(key, count), TimeSinceBoot());
}

std::stop_token Ownership::LossOf(const Grant& grant) {
  const std::scoped_lock lock(mutex_);
  return table_.LossOf(grant, TimeSinceBoot());
}

void Ownership::AddLoad(const Grant& grant, double amount) {
  const std::scoped_lock lock(mutex_);
  table_.AddLoad(grant, amount);
}

bool Ownership::IsPreparedStandby(const Shard& shard) const {
  const std::scoped_lock lock(mutex_);
  return table_.IsPreparedStandby(shard);
}

void Ownership::WatchExpiry() {
  // Waits use the steady clock, which stops while the machine sleeps.
  constexpr Time kLongestWait = std::chrono::milliseconds(200);
  std::unique_lock lock(mutex_);
  while (!closed_.wait_for(lock, std::min(table_.valid_until() - TimeSinceBoot(), kLongestWait),
                           [this] { return is_closed_; })) {
    lock.unlock();
    Change(&PartitionTable::LoseIfExpired);
    lock.lock();
  }
}

bool Ownership::AwaitWork(const PartitionTable::Group& group) {
  std::unique_lock lock(mutex_);
  SignalOf(group).wait(lock,
                       [&] { return table_.HasWork(group) || (is_closed_ && table_.empty()); });
  return table_.HasWork(group);
}

void Ownership::Work(const PartitionTable::Group& group) {
  while (AwaitWork(group)) {
    std::optional<PartitionTable::Task> task;
    Change([&](PartitionTable& table, Time now) { task = table.Start(group, now); });
    if (!task.has_value()) {
      continue;
    }
    const bool has_failed = !Run(*task);
    if (task->step != PartitionTable::kPrepare || !IsPreparedStandby(task->shard)) {
      on_progress_(task->shard, has_failed);
    }
  }
}

bool Ownership::Run(const PartitionTable::Task& task) {
  const Grant grant{task.shard.topic, task.shard.partition, task.token, task.topic_id};
  bool has_succeeded = true;
  if (task.step == PartitionTable::kPrepare || task.needs_preparing) {
    has_succeeded = options_.on_prepare(task.shard);
  }
  if (task.needs_preparing && has_succeeded) {
    bool has_ended = false;
    Change([&](PartitionTable& table, Time now) { has_ended = table.AbandonIfEnded(task, now); });
    if (has_ended) {
      return true;
    }
  }
  if (task.step == PartitionTable::kOpen && has_succeeded && options_.on_gained) {
    has_succeeded = options_.on_gained(grant);
  } else if (task.step == PartitionTable::kClose && options_.on_lost) {
    options_.on_lost(grant);
  } else if (task.step == PartitionTable::kCancel && options_.on_cancelled) {
    options_.on_cancelled(task.shard);
  }
  Change([&](PartitionTable& table, Time now) { table.Finish(task, has_succeeded, now); });
  return has_succeeded;
}

}  // namespace kvorum::client
