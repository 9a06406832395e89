#include "client/cpp/src/partition_table.h"

#include <algorithm>
#include <cmath>

namespace kvorum::client {
namespace {

// A node reports as many partitions ready as it can open in this time.
constexpr std::chrono::milliseconds kReadyBatchTime{100};
// After this time, the durations of earlier callbacks no longer count.
constexpr std::chrono::seconds kReadyIdleTime{1};

void AddToSets(const Shard& shard, google::protobuf::RepeatedPtrField<v1::PartitionSet>& sets) {
  if (sets.empty() || sets.rbegin()->topic() != shard.topic ||
      sets.rbegin()->partition_count() != shard.partition_count) {
    sets.Add()->set_topic(shard.topic);
    sets.rbegin()->set_partition_count(shard.partition_count);
  }
  sets.rbegin()->add_partition_indexes(shard.partition);
}

}  // namespace

std::set<Shard> ToShards(const google::protobuf::RepeatedPtrField<v1::PartitionSet>& sets) {
  std::set<Shard> shards;
  for (const v1::PartitionSet& set : sets) {
    for (const int32_t index : set.partition_indexes()) {
      shards.insert(shards.end(), {set.topic(), index, set.partition_count()});
    }
  }
  return shards;
}

std::optional<Grant> PartitionTable::Find(const std::string& topic, int32_t partition,
                                          Time now) const {
  const auto row = rows_.find({topic, partition});
  if (row == rows_.end() || now >= valid_until_) {
    return std::nullopt;
  }
  const std::optional<Tenure>& tenure = row->second.current;
  return tenure.has_value() && tenure->is_open && !tenure->is_lost
             ? std::optional(Grant{topic, partition, tenure->token, tenure->topic_id})
             : std::nullopt;
}

bool PartitionTable::HasOpenGrant() const {
  return std::ranges::any_of(rows_, [](const auto& entry) {
    const std::optional<Tenure>& tenure = entry.second.current;
    return tenure.has_value() && tenure->is_open && !tenure->is_lost;
  });
}

int32_t PartitionTable::PartitionCountOf(const std::string& topic) const {
  return partition_counts_.contains(topic) ? partition_counts_.at(topic) : 0;
}

std::stop_token PartitionTable::LossOf(const Grant& grant, Time now) {
  if (const auto row = rows_.find({grant.topic, grant.partition});
      row != rows_.end() && now < valid_until_) {
    std::optional<Tenure>& tenure = row->second.current;
    if (tenure.has_value() && tenure->token == grant.token && !tenure->is_lost) {
      tenure->loss = tenure->loss.stop_possible() ? tenure->loss : std::stop_source();
      return tenure->loss.get_token();
    }
  }
  std::stop_source past;
  past.request_stop();
  return past.get_token();
}

// --- instructions ---

void PartitionTable::Add(const Shard& shard, int64_t token, std::string topic_id) {
  // The controller grants a resized topic only after all claims on the old one have ended.
  partition_counts_[shard.topic] = shard.partition_count;
  Row& row = RowOf(shard);
  row.queued = Tenure{.shard = shard, .token = token, .topic_id = std::move(topic_id)};
  Schedule(row);
}

void PartitionTable::LoseIf(const std::function<bool(const Shard&, int64_t)>& is_lost) {
  ChangeRows([&](Row& row) {
    bool has_changed = false;
    if (row.queued.has_value() && is_lost(row.queued->shard, row.queued->token)) {
      row.queued.reset();
      has_changed = true;
    }
    if (row.current.has_value() && is_lost(row.current->shard, row.current->token)) {
      Lose(*row.current);
      has_changed = true;
    }
    return has_changed;
  });
}

void PartitionTable::LoseAll() {
  LoseIf([](const Shard& /*shard*/, int64_t /*token*/) { return true; });
  SetIncoming({}, {});
}

void PartitionTable::LoseIfExpired(Time now) {
  if (now >= valid_until_) {
    valid_until_ = Time::max();
    LoseAll();
  }
}

size_t PartitionTable::SetRevoked(const std::set<int64_t>& tokens, Time now) {
  size_t held = 0;
  ChangeRows([&](Row& row) {
    if (row.queued.has_value() && tokens.contains(row.queued->token)) {
      row.queued.reset();
    }
    if (row.current.has_value()) {
      const bool is_revoked = tokens.contains(row.current->token);
      row.current->revoked_at = is_revoked ? std::min(row.current->revoked_at, now) : Time::max();
      held += is_revoked ? 1 : 0;
    }
    return true;
  });
  return held;
}

void PartitionTable::EndClaims(const std::function<bool(int64_t)>& has_ended) {
  for (auto& [key, row] : rows_) {
    if (row.current.has_value() && has_ended(row.current->token)) {
      row.current->has_claim = false;
    }
  }
}

void PartitionTable::SetIncoming(const std::set<Shard>& incoming, const std::set<Shard>& standbys) {
  std::map<Shard, bool> shards;
  for (const bool is_standby : {false, true}) {
    for (const Shard& shard : is_standby ? standbys : incoming) {
      if (!declined_shards_.contains(shard)) {
        shards.emplace(shard, is_standby);
      }
    }
  }
  std::vector<Shard> changed;
  for (const auto& [shard, is_standby] : incoming_) {
    if (!shards.contains(shard)) {
      changed.push_back(shard);
    }
  }
  for (const auto& [shard, is_standby] : shards) {
    if (const auto old = incoming_.find(shard);
        old == incoming_.end() || old->second != is_standby) {
      changed.push_back(shard);
    }
  }
  incoming_ = std::move(shards);
  for (const Shard& shard : changed) {
    Row& row = RowOf(shard);
    row.incoming = incoming_.contains(shard) ? std::optional(shard) : std::nullopt;
    row.is_standby = row.incoming.has_value() && incoming_.at(shard);
    Schedule(row);
  }
}

// --- callbacks ---

std::optional<PartitionTable::Task> PartitionTable::Start(const Group& group, Time now) {
  LoseIfExpired(now);
  if (!HasWork(group)) {
    return std::nullopt;
  }
  Row& row = *NextRow(group);
  Task task{.step = row.step == kPrepareStandby ? kPrepare : row.step, .start = now};
  if (row.step == kOpen) {
    row.current = std::exchange(row.queued, std::nullopt);
    task.needs_preparing = has_on_prepare_ && !row.prepared.has_value();
  } else if (row.current.has_value()) {
    Lose(*row.current);
  }
  if (row.current.has_value()) {
    task.shard = row.current->shard;
    task.token = row.current->token;
    task.topic_id = row.current->topic_id;
  } else {
    task.shard = (row.step == kCancel ? row.prepared : row.incoming).value();
  }
  row.prepared.reset();
  Enqueue(row, kNone);
  return running_[row.key] = task;
}

bool PartitionTable::AbandonIfEnded(const Task& task, Time now) {
  LoseIfExpired(now);
  Row& row = RowOf(task.shard);
  if (!row.current.value().must_close()) {
    return false;
  }
  running_.erase(row.key);
  row.current.reset();
  row.prepared = task.shard;
  Schedule(row);
  return true;
}

void PartitionTable::Finish(const Task& task, bool has_succeeded, Time now) {
  Row& row = RowOf(task.shard);
  running_.erase(row.key);
  if (task.step == kPrepare && has_succeeded) {
    row.prepared = task.shard;
  } else if (task.step == kPrepare) {
    Decline(row);
  } else if (task.step == kOpen && has_succeeded) {
    row.current.value().is_open = true;
    NoteOpening(task.start, now);
  } else {
    if (task.step == kOpen) {
      declined_tokens_.insert(task.token);
      Lose(row.current.value());
    }
    row.current.reset();
  }
  Schedule(row);
}

// --- reports ---

void PartitionTable::DeclinePreparationsBefore(Time latest_start) {
  const std::vector<Task> late = StartedBefore(kPreparing, latest_start);
  for (const Task& task : late) {
    Decline(RowOf(task.shard));
  }
  if (std::ssize(late) == concurrency_) {
    ChangeRows([this](Row& row) {
      if (row.step == kCancel || row.step == kPrepare) {
        Decline(row);
      }
      return true;
    });
  }
}

void PartitionTable::Report(Time lease, Time now, v1::ClaimPartitionsRequest& request) {
  for (int64_t spare = SpareCapacity(now); spare > 0 && !queues_[kPrepared].empty(); --spare) {
    Enqueue(*queues_[kPrepared].begin()->second, kReady);
  }
  v1::NodeProgress& progress = *request.mutable_progress();
  progress.set_accepts_standbys(true);
  const auto add = [&](const std::optional<Tenure>& tenure) {
    if (!tenure.has_value()) {
      return;
    }
    request.add_held_tokens(tenure->token);
    if (tenure->is_lost) {
      progress.add_closing_tokens(tenure->token);
    } else if (!tenure->is_open) {
      progress.add_opening_tokens(tenure->token);
    }
  };
  for (const auto& [key, row] : rows_) {
    add(row.current);
    add(row.queued);
    if (row.step == kReady) {
      AddToSets(row.incoming.value(), *progress.mutable_ready());
    } else if (row.step == kStandby) {
      AddToSets(row.incoming.value(), *progress.mutable_prepared_standbys());
    }
  }
  for (const Task& task : StartedBefore({kOpen, kOpen}, now - lease)) {
    progress.add_stalled_tokens(task.token);
  }
  progress.set_is_blocked(std::ssize(StartedBefore(kServing, now - lease)) == concurrency_);
  request.mutable_declined_tokens()->Assign(declined_tokens_.begin(), declined_tokens_.end());
  for (const Shard& shard : declined_shards_) {
    AddToSets(shard, *progress.mutable_declined());
  }
}

void PartitionTable::AddLoad(const Grant& grant, double amount) {
  if (const auto row = rows_.find({grant.topic, grant.partition}); row != rows_.end()) {
    std::optional<Tenure>& tenure = row->second.current;
    if (tenure.has_value() && tenure->token == grant.token && !tenure->is_lost && amount > 0 &&
        std::isfinite(tenure->load + amount)) {
      tenure->load += amount;
    }
  }
}

void PartitionTable::ReportLoad(Time now, v1::LoadReport& report) const {
  report.set_clock_ms(std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
  for (const auto& [key, row] : rows_) {
    if (row.current.has_value() && row.current->load > 0) {
      report.add_tokens(row.current->token);
      report.add_totals(row.current->load);
    }
  }
}

void PartitionTable::Acknowledge(const v1::ClaimPartitionsRequest& request) {
  for (const int64_t token : request.declined_tokens()) {
    declined_tokens_.erase(token);
  }
  for (const Shard& shard : ToShards(request.progress().declined())) {
    declined_shards_.erase(shard);
  }
}

bool PartitionTable::IsPreparedStandby(const Shard& shard) const {
  const auto row = rows_.find({shard.topic, shard.partition});
  return row != rows_.end() && row->second.step == kStandby;
}

// An `on_lost` has one lease. An `on_gained` is reported as stalled after one lease, and the
// controller has another to cancel the moves that wait for it. Only the claims that the controller
// still holds count.
bool PartitionTable::IsStuck(Time lease, Time now) const {
  const auto row_of = [this](const Task& task) -> const Row& {
    return rows_.at({task.shard.topic, task.shard.partition});
  };
  const auto has_claim = [](const Row& row) {
    return row.current.has_value() && row.current->has_claim;
  };
  const auto is_overdue = [&](const Row& row) {
    return has_claim(row) && row.current.value().revoked_at < now - lease;
  };
  if (std::ranges::any_of(StartedBefore({kClose, kClose}, now - lease), has_claim, row_of)) {
    return true;
  }
  const std::vector<Task> stalled = StartedBefore(kServing, now - 2 * lease);
  if (std::ssize(stalled) == concurrency_) {
    return std::ranges::any_of(rows_, [&](const auto& entry) { return is_overdue(entry.second); });
  }
  return std::ranges::any_of(stalled, is_overdue, row_of);
}

std::vector<PartitionTable::Task> PartitionTable::StartedBefore(const Group& steps,
                                                                Time time) const {
  std::vector<Task> tasks;
  for (const auto& [key, task] : running_) {
    if (task.step >= steps[0] && task.step <= steps[1] && task.start < time) {
      tasks.push_back(task);
    }
  }
  return tasks;
}

void PartitionTable::NoteOpening(Time start, Time now) {
  if (now - start > kReadyBatchTime || now - last_opened_ > kReadyIdleTime) {
    fast_count_ = 0;
    fast_time_ = {};
  }
  ++fast_count_;
  fast_time_ += now - start;
  last_opened_ = now;
}

// The capacity quadruples in each round while openings are fast.
int64_t PartitionTable::SpareCapacity(Time now) const {
  int64_t window = concurrency_;
  if (now - last_opened_ <= kReadyIdleTime) {
    const int64_t per_slot = kReadyBatchTime * fast_count_ / std::max(fast_time_, Time(1));
    window = std::min(window + 3 * fast_count_, window * std::max<int64_t>(per_slot, 1));
  }
  return window - std::ssize(StartedBefore(kServing, Time::max())) - std::ssize(queues_[kClose]) -
         std::ssize(queues_[kOpen]) - std::ssize(queues_[kReady]);
}

// --- rows ---

PartitionTable::Row& PartitionTable::RowOf(const Shard& shard) {
  const auto [entry, is_new] = rows_.try_emplace({shard.topic, shard.partition});
  if (is_new) {
    entry->second.key = entry->first;
  }
  return entry->second;
}

PartitionTable::Row* PartitionTable::NextRow(const Group& group) const {
  for (size_t step = group[0]; step <= group[1]; ++step) {
    if (!queues_[step].empty()) {
      return queues_[step].begin()->second;
    }
  }
  return nullptr;
}

void PartitionTable::ChangeRows(const std::function<bool(Row&)>& change) {
  for (auto next = rows_.begin(); next != rows_.end();) {
    if (Row& row = (next++)->second; change(row)) {
      Schedule(row);
    }
  }
}

void PartitionTable::Lose(Tenure& tenure) {
  if (!std::exchange(tenure.is_lost, true) && tenure.loss.stop_possible()) {
    losses_.push_back(tenure.loss);
  }
}

void PartitionTable::Decline(Row& row) {
  if (row.incoming.has_value()) {
    declined_shards_.insert(*row.incoming);
    incoming_.erase(*row.incoming);
  }
  if (row.queued.has_value()) {
    declined_tokens_.insert(row.queued->token);
  }
  row.incoming.reset();
  row.queued.reset();
}

void PartitionTable::Schedule(Row& row) {
  if (running_.contains(row.key)) {
    return;
  }
  Enqueue(row, NextStep(row));
  if (row.step == kNone && !row.current.has_value()) {
    rows_.erase(rows_.find(row.key));
  }
}

PartitionTable::Step PartitionTable::NextStep(const Row& row) const {
  if (row.current.has_value()) {
    return row.current->must_close() ? kClose : kNone;
  }
  if (row.queued.has_value()) {
    return row.prepared.has_value() && row.prepared != row.queued->shard ? kCancel : kOpen;
  }
  if (row.prepared.has_value() && row.prepared != row.incoming) {
    return kCancel;
  }
  if (!row.incoming.has_value()) {
    return kNone;
  }
  if (has_on_prepare_ && !row.prepared.has_value()) {
    return row.is_standby ? kPrepareStandby : kPrepare;
  }
  if (row.is_standby) {
    return kStandby;
  }
  return row.step == kReady ? kReady : kPrepared;
}

void PartitionTable::Enqueue(Row& row, Step step) {
  if (row.step == step) {
    return;
  }
  if (row.step != kNone) {
    queues_[row.step].erase(row.place);
  }
  row.step = step;
  row.place = ++last_place_;
  if (step != kNone) {
    queues_[step][row.place] = &row;
  }
}

}  // namespace kvorum::client
