#include "tests/sim/tenants/sim_etcd_loop.h"

#include <algorithm>
#include <limits>
#include <utility>
#include <variant>

#include "server/metadata/tenants/tenant.h"
#include "tests/sim/sim_process.h"
#include "tests/sim/tenants/sim_etcd_call.h"
#include "tests/sim/tenants/sim_etcd_listener.h"

namespace kvorum::sim {

SimEtcdLoop::SimEtcdLoop(World& world, SimProcess& process, etcd::SharedContext& shared,
                         etcd::FactBoard& board, size_t index, Random random)
    : world_(world),
      process_(process),
      board_(board),
      index_(index),
      random_(random),
      view_(etcd::CommittedView::Of(*MetadataImage::Empty()).tenants),
      front_(shared, *this, *this, random_.Fork()) {
  front_.Start();
}

// The tasks can own calls, which must be destroyed before the front.
SimEtcdLoop::~SimEtcdLoop() {
  tasks_.clear();
  timers_.clear();
}

void SimEtcdLoop::Wake() {
  Post([this] { Adopt(board_.Take(index_)); });
}

std::shared_ptr<etcd::Call> SimEtcdLoop::Open(etcd::CallHead head, etcd::CallSink& sink) {
  return front_.Open(std::move(head), sink);
}

void SimEtcdLoop::Adopt(std::vector<etcd::Fact> facts) {
  if (facts.empty()) {
    return;
  }
  const SharedImage<TenantsImage> before = view_;
  for (const etcd::Fact& fact : facts) {
    if (const auto* view = std::get_if<etcd::CommittedView>(&fact)) {
      view_ = view->tenants;
    }
  }
  for (const auto& [id, tenant] : before->by_id) {
    const tenants::Keyspace* after = ViewOf(id);
    gaps_[id] += after != nullptr && after->trimmed() > tenant->keyspace.revision() + 1 ? 1 : 0;
  }
  front_.OnFacts(std::move(facts));
}

const tenants::Keyspace* SimEtcdLoop::ViewOf(TenantId tenant) const {
  const tenants::Tenant* found = view_->Find(tenant);
  return found == nullptr ? nullptr : &found->keyspace;
}

void SimEtcdLoop::Accept(const std::shared_ptr<SimEtcdCall>& call) {
  const uint64_t id = ++last_call_;
  calls_.emplace(id, call);
  Post([this, call, id] { call->Open([this, id] { calls_.erase(id); }); });
  // A real loop can read a socket before it runs the tasks that other threads have posted.
  if (random_.OneIn(1, 2)) {
    std::ranges::rotate(tasks_, tasks_.end() - 1);
  }
}

void SimEtcdLoop::Die() {
  for (const auto& [id, call] : std::exchange(calls_, {})) {
    call->Abandon();
  }
}

void SimEtcdLoop::Write(std::vector<etcd::OutgoingWrite> writes) {
  std::vector<ForwardedWrite> forwarded;
  forwarded.reserve(writes.size());
  for (etcd::OutgoingWrite& write : writes) {
    forwarded.push_back({std::move(write.write), std::move(write.is_cancelled),
                         [this, id = write.id](std::optional<v1::TenantWriteResult> result) {
                           board_.AddOutcome(index_, etcd::WriteFinished{id, std::move(result)});
                         }});
  }
  OnNode([this, forwarded](Now now) { process_.node().forwarder().Submit(now, forwarded); });
}

void SimEtcdLoop::SendBarrier(etcd::BarrierId id, v1::ReadBarrierRequest request) {
  OnNode([this, id, request = std::move(request)](Now now) {
    process_.node().tenant_leases().AskLeader(now, request, [this, id](auto response) {
      board_.AddOutcome(index_, etcd::BarrierFinished{id, std::move(response)});
    });
  });
}

void SimEtcdLoop::OnNode(std::function<void(Now)> task) {
  if (overtaking_ != nullptr) {
    task(*overtaking_);
  } else {
    process_.Post(std::move(task));
  }
}

void SimEtcdLoop::Overtake(Now now, const std::vector<std::shared_ptr<SimEtcdCall>>& calls) {
  std::deque<std::function<void()>> waiting = std::exchange(tasks_, {});
  for (const std::shared_ptr<SimEtcdCall>& call : calls) {
    if (&call->loop() == this) {
      Accept(call);
    }
  }
  overtaking_ = &now;
  RunTasks(std::numeric_limits<int>::max());
  overtaking_ = nullptr;
  tasks_ = std::move(waiting);
}

Now SimEtcdLoop::ReadClock() { return process_.LocalNow(); }

void SimEtcdLoop::Post(std::function<void()> task) {
  tasks_.push_back(std::move(task));
  ScheduleTurnAt(world_.queue.now() + DrawBetween(random_, {}, world_.options.max_turn_delay));
}

void SimEtcdLoop::RunAfter(Duration delay, std::function<void()> task) {
  const TimePoint due = ReadClock().now + delay;
  timers_.emplace(due, std::move(task));
  ScheduleTurnAt(process_.machine().clock().ToReal(due));
}

void SimEtcdLoop::RunInBackground(std::function<bool()> work, std::function<void(bool)> done) {
  Post([work = std::move(work), done = std::move(done)] { done(work()); });
}

void SimEtcdLoop::PauseUntil(TimePoint when) {
  paused_until_ = when;
  next_turn_ = kNever;
  ScheduleTurnAt(when);
}

void SimEtcdLoop::ScheduleTurnAt(TimePoint when) {
  when = std::max({when, paused_until_, world_.queue.now()});
  if (when >= next_turn_) {
    return;
  }
  next_turn_ = when;
  world_.queue.At(when, [&world = world_, id = process_.id(), index = index_,
                         generation = ++turn_generation_] {
    SimProcess* process = world.FindProcess(id);
    if (process != nullptr && process->etcd_listener().loop(index).turn_generation_ == generation) {
      process->etcd_listener().loop(index).RunTurn();
    }
  });
}

void SimEtcdLoop::RunTasks(int count) {
  for (; count > 0 && !tasks_.empty(); --count) {
    const std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    task();
  }
}

void SimEtcdLoop::RunTurn() {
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
