#include "server/runtime/event_loop.h"

#include <pthread.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "server/runtime/clock.h"

namespace kvorum {
namespace {

constexpr size_t kMaxThreadNameLength = 15;  // pthread_setname_np's limit

// Returns this thread's CPU time. It can be 1 ms old, because reading it takes a system call.
Duration RecentCpuTime(TimePoint now) {
  thread_local TimePoint expiry{};
  thread_local timespec cpu{};
  if (now >= expiry) {
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu);
    expiry = now + std::chrono::milliseconds(1);
  }
  return std::chrono::seconds(cpu.tv_sec) + std::chrono::nanoseconds(cpu.tv_nsec);
}

}  // namespace

EventLoop::EventLoop(std::string name, Mailbox::Limits limits, ThreadKind kind)
    : name_(name.substr(0, kMaxThreadNameLength)), kind_(kind), mailbox_(limits) {}

EventLoop::~EventLoop() { Stop(); }

void EventLoop::Start(LoopDriver& driver) {
  driver_ = &driver;
  thread_ = std::thread([this] {
    pthread_setname_np(pthread_self(), name_.c_str());
    Run();
  });
}

void EventLoop::Stop() {
  mailbox_.Close();
  if (thread_.joinable()) {
    thread_.join();
  }
}

thread_local EventLoop::Turn* EventLoop::Turn::open_turn_ = nullptr;

EventLoop::Turn::Turn(EventLoop& loop, bool may_borrow)
    : loop_(loop),
      outer_(open_turn_),
      owner_(may_borrow && outer_ != nullptr && &outer_->loop_ == &loop ? *outer_ : *this),
      is_borrowed_(may_borrow && &owner_ == this && loop.mailbox_.TryBorrow()),
      now_(is_borrowed_ ? ReadClock() : Now()),
      may_run_(is_borrowed_) {
  if (is_borrowed_) {
    loop_.cpu_before_turn_ = RecentCpuTime(now_.now);
    open_turn_ = this;
  }
}

EventLoop::Turn::~Turn() {
  if (is_borrowed_) {
    open_turn_ = nullptr;
    loop_.EndTurn(now_);
    open_turn_ = outer_;
    loop_.mailbox_.Return(loop_.driver_->NextDeadline(), loop_.driver_->TakesClientTasks());
  }
}

PostResult EventLoop::Turn::RunOrTryPost(Lane lane, Task task, uint64_t owner) {
  // The loop can be asleep while an owner is paused, and that owner must not overtake itself.
  owner_.may_run_ = owner_.may_run_ && (lane == Lane::kUrgent || loop_.queued_tasks() == 0);
  return owner_.TryRun(task) ? PostResult::kAccepted : loop_.TryPost(lane, std::move(task), owner);
}

bool EventLoop::Turn::RunOrPost(Task task) {
  return owner_.TryRun(task) || loop_.Post(std::move(task));
}

bool EventLoop::Turn::TryRun(Task& task) {
  if (may_run_ && task_count_ > 0) {
    may_run_ = task_count_ < kMaxClientTasksPerTurn && loop_.driver_->TakesClientTasks() &&
               ReadSteadyTime() < now_.now + kMaxClientTime;
  }
  if (may_run_) {
    ++task_count_;
    Turn* const open = std::exchange(open_turn_, nullptr);
    task(now_);
    task = nullptr;  // what it holds is freed within the turn
    open_turn_ = open;
  }
  return may_run_;
}

void EventLoop::EndTurn(Now now) {
  if (driver_->NextDeadline() <= now.now) {
    driver_->OnTimer(now);
  }
  driver_->OnTurnEnd(now);
  const Duration took = ReadSteadyTime() - now.now;
  busy_time_.store(busy_time_.load(std::memory_order_relaxed) + took.count(),
                   std::memory_order_relaxed);
  const Duration cpu = RecentCpuTime(now.now + took) - cpu_before_turn_;
  for (size_t i = 0; i < long_turns_.size() && cpu >= std::chrono::milliseconds(kLongTurnMillis[i]);
       ++i) {
    ++long_turns_[i];
  }
}

void EventLoop::Run() {
  // A borrowed turn needs no beat, because this thread waits for its end.
  Heartbeat heartbeat(name_, kind_);
  bool open = true;
  for (bool took = true; open || took;) {
    heartbeat.Beat();
    const bool takes_client = driver_->TakesClientTasks();
    TimePoint deadline = std::min({driver_->NextDeadline(), control_.NextReady(),
                                   TimePoint(heartbeat.next_beat().time_since_epoch())});
    if (takes_client) {
      deadline = std::min({deadline, broker_.NextReady(), client_.NextReady()});
    }
    open = mailbox_.Take(
        {.client_lane = takes_client, .client_left = queued_tasks(), .deadline = deadline}, urgent_,
        arrived_);
    const Now now = ReadClock();
    cpu_before_turn_ = RecentCpuTime(now.now);
    for (OwnedTask& next : arrived_) {
      QueueOf(next.lane).Push(now.now, next.owner, std::move(next.task));
    }
    arrived_.clear();
    took = !urgent_.empty() || queued_tasks() > 0;
    RunUrgent(now);
    for (const Lane lane : {Lane::kControl, Lane::kBroker, Lane::kClient}) {
      RunLane(lane, now);
    }
    EndTurn(now);
  }
}

void EventLoop::RunUrgent(Now now) {
  for (Task& task : urgent_) {
    task(now);
  }
  urgent_.clear();
}

LaneQueue& EventLoop::QueueOf(Lane lane) {
  return lane == Lane::kControl ? control_ : lane == Lane::kBroker ? broker_ : client_;
}

void EventLoop::RunLane(Lane lane, Now now) {
  LaneQueue& queue = QueueOf(lane);
  if (queue.size() == 0) {
    return;
  }
  TimePoint time = ReadSteadyTime();
  const TimePoint yield_at = time + (queue.IsContended(time) ? kMaxContendedTime : kMaxClientTime);
  for (size_t count = 0; count < kMaxClientTasksPerTurn && time < yield_at &&
                         (lane == Lane::kControl || driver_->TakesClientTasks());
       ++count) {
    Task task = queue.Pop(time);
    if (task == nullptr) {
      return;
    }
    task(now);
    task = nullptr;  // freeing the request is part of its cost
    const TimePoint begin = std::exchange(time, ReadSteadyTime());
    queue.Charge(time, time - begin);
  }
}

}  // namespace kvorum
