#include "tests/sim/tenants/sim_etcd_listener.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>
#include <variant>

#include "server/metadata/tenants/tenant.h"
#include "tests/sim/sim_process.h"
#include "tests/sim/tenants/sim_etcd_call.h"
#include "tests/sim/tenants/tenant_workload.h"

namespace kvorum::sim {

SimEtcdListener::SimEtcdListener(World& world, SimProcess& process, Random random)
    : world_(world),
      process_(process),
      random_(random),
      trims_(world),
      view_(etcd::CommittedView::Of(*MetadataImage::Empty()).tenants),
      shared_({.node_id = process.machine().key().node_id,
               .generation = world.generation,
               .url = "",
               .slice = world.options.etcd_slice}),
      front_(shared_, *this, *this, random_.Fork()) {
  front_.Start();
}

// The front's calls must end before the front does.
SimEtcdListener::~SimEtcdListener() {
  Die();
  tasks_.clear();
  timers_.clear();
}

void SimEtcdListener::OnCommit(publish::CommittedUpdate update) {
  process_.publisher().OnCommit(std::move(update));
}

void SimEtcdListener::OnImage(std::shared_ptr<const MetadataImage> image) {
  facts_.emplace_back(etcd::CommittedView::Of(*image));
  process_.publisher().OnImage(std::move(image));
}

void SimEtcdListener::OnLeader(publish::LeaderView leader) {
  facts_.emplace_back(leader);
  process_.publisher().OnLeader(std::move(leader));
}

void SimEtcdListener::OnFreshness(publish::Freshness freshness) {
  facts_.emplace_back(freshness);
  process_.publisher().OnFreshness(freshness);
}

void SimEtcdListener::Flush() {
  world_.tenants->model().Sweep();
  trims_.OnTurn(process_);
  if (!facts_.empty() && flushed_.empty()) {
    Post([this] { DeliverFacts(); });
  }
  std::ranges::move(facts_, std::back_inserter(flushed_));
  facts_.clear();
}

void SimEtcdListener::DeliverFacts() {
  const SharedImage<TenantsImage> before = view_;
  for (const etcd::Fact& fact : flushed_) {
    if (const auto* view = std::get_if<etcd::CommittedView>(&fact)) {
      view_ = view->tenants;
    }
  }
  for (const auto& [id, tenant] : before->by_id) {
    const tenants::Keyspace* after = ViewOf(id);
    gaps_[id] += after != nullptr && after->trimmed() > tenant->keyspace.revision() + 1 ? 1 : 0;
  }
  front_.OnFacts(std::exchange(flushed_, {}));
}

const tenants::Keyspace* SimEtcdListener::ViewOf(TenantId tenant) const {
  const tenants::Tenant* found = view_->Find(tenant);
  return found == nullptr ? nullptr : &found->keyspace;
}

void SimEtcdListener::Accept(const std::shared_ptr<SimEtcdCall>& call) {
  const uint64_t id = ++last_call_;
  calls_.emplace(id, call);
  Post([this, call, id] { call->Open(front_, [this, id] { calls_.erase(id); }); });
}

void SimEtcdListener::Die() {
  for (const auto& [id, call] : std::exchange(calls_, {})) {
    call->Abandon();
  }
}

void SimEtcdListener::Write(std::vector<etcd::OutgoingWrite> writes) {
  std::vector<ForwardedWrite> forwarded;
  forwarded.reserve(writes.size());
  for (etcd::OutgoingWrite& write : writes) {
    forwarded.push_back({std::move(write.write), std::move(write.is_cancelled),
                         [this, id = write.id](std::optional<v1::TenantWriteResult> result) {
                           facts_.emplace_back(etcd::WriteFinished{id, std::move(result)});
                         }});
  }
  OnNode([this, forwarded](Now now) { process_.node().forwarder().Submit(now, forwarded); });
}

void SimEtcdListener::SendBarrier(etcd::BarrierId id, v1::ReadBarrierRequest request) {
  OnNode([this, id, request = std::move(request)](Now now) {
    process_.node().tenant_leases().AskLeader(now, request, [this, id](auto response) {
      facts_.emplace_back(etcd::BarrierFinished{id, std::move(response)});
    });
  });
}

void SimEtcdListener::OnNode(std::function<void(Now)> task) {
  if (overtaking_ != nullptr) {
    task(*overtaking_);
  } else {
    process_.Post(std::move(task));
  }
}

void SimEtcdListener::Overtake(Now now, const std::vector<std::shared_ptr<SimEtcdCall>>& calls) {
  std::deque<std::function<void()>> waiting = std::exchange(tasks_, {});
  for (const std::shared_ptr<SimEtcdCall>& call : calls) {
    Accept(call);
  }
  overtaking_ = &now;
  RunTasks(std::numeric_limits<int>::max());
  overtaking_ = nullptr;
  tasks_ = std::move(waiting);
}

Now SimEtcdListener::ReadClock() { return process_.LocalNow(); }

void SimEtcdListener::Post(std::function<void()> task) {
  tasks_.push_back(std::move(task));
  ScheduleTurnAt(world_.queue.now() + DrawBetween(random_, {}, world_.options.max_turn_delay));
}

void SimEtcdListener::RunAfter(Duration delay, std::function<void()> task) {
  const TimePoint due = ReadClock().now + delay;
  timers_.emplace(due, std::move(task));
  ScheduleTurnAt(process_.machine().clock().ToReal(due));
}

void SimEtcdListener::RunInBackground(std::function<bool()> work, std::function<void(bool)> done) {
  Post([work = std::move(work), done = std::move(done)] { done(work()); });
}

void SimEtcdListener::PauseUntil(TimePoint when) {
  paused_until_ = when;
  next_turn_ = kNever;
  ScheduleTurnAt(when);
}

void SimEtcdListener::ScheduleTurnAt(TimePoint when) {
  when = std::max({when, paused_until_, world_.queue.now()});
  if (when >= next_turn_) {
    return;
  }
  next_turn_ = when;
  world_.queue.At(when, [&world = world_, id = process_.id(), generation = ++turn_generation_] {
    SimProcess* process = world.FindProcess(id);
    if (process != nullptr && process->etcd_listener().turn_generation_ == generation) {
      process->etcd_listener().RunTurn();
    }
  });
}

void SimEtcdListener::RunTasks(int count) {
  for (; count > 0 && !tasks_.empty(); --count) {
    const std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    task();
  }
}

void SimEtcdListener::RunTurn() {
  next_turn_ = kNever;
  if (process_.has_failed()) {
    return;
  }
  while (!timers_.empty() && timers_.begin()->first <= ReadClock().now) {
    tasks_.push_back(std::move(timers_.extract(timers_.begin()).mapped()));
  }
  RunTasks(std::min(world_.options.max_turn_events, static_cast<int>(tasks_.size())));
  world_.log.MixNow();
  if (!tasks_.empty()) {
    ScheduleTurnAt(world_.queue.now() + DrawBetween(random_, {}, world_.options.max_turn_delay));
  }
  if (!timers_.empty()) {
    ScheduleTurnAt(process_.machine().clock().ToReal(timers_.begin()->first));
  }
}

}  // namespace kvorum::sim
