#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "server/base/heartbeat.h"
#include "server/base/time.h"
#include "server/runtime/lane_queue.h"
#include "server/runtime/mailbox.h"

namespace kvorum {

// What lives on a loop and owns the state its tasks touch. All calls come from the loop's thread.
class LoopDriver {
 public:
  virtual ~LoopDriver() = default;

  // When OnTimer is due; kNever if nothing is pending.
  virtual TimePoint NextDeadline() const = 0;
  virtual void OnTimer(Now now) = 0;

  // After all tasks of a turn: carry out together what they made necessary.
  virtual void OnTurnEnd(Now now) = 0;

  // While false, broker and client tasks wait. Asked before each of them. Must become true once
  // the loop is being stopped, or their callers would never be answered.
  virtual bool TakesClientTasks() const { return true; }
};

// One thread that runs tasks in turns: takes everything posted, runs it, fires the timer if it is
// due, calls OnTurnEnd once, and sleeps until the next task or deadline. While it sleeps, another
// thread may take a Turn in its place: turns never overlap, and "on the loop" means "in a
// turn". Owned by a runner; Post functions may be called by any thread, also before Start.
class EventLoop {
 public:
  // Tasks of one lane in one turn; urgent ones that arrive meanwhile wait no longer than these
  // take.
  static constexpr size_t kMaxClientTasksPerTurn = 512;
  // And the time after which no further one begins: peers and heartbeats wait no longer than this
  // and one task.
  static constexpr Duration kMaxClientTime = std::chrono::milliseconds(10);
  // The same time for a lane that several owners are using.
  static constexpr Duration kMaxContendedTime = std::chrono::milliseconds(2);
  static constexpr std::array kLongTurnMillis = {6, 12, 18, 25, 50, 100, 200, 400, 800};

  // One turn for several tasks of one caller. If the loop is asleep they run on the calling thread,
  // and the turn ends with this object; otherwise they are posted. Their order is kept either way.
  // A Turn that the same thread creates between two tasks of this one joins it.
  // REQUIRES: the caller holds no lock that the driver or a task takes.
  class Turn {
   public:
    explicit Turn(EventLoop& loop, bool may_borrow = true);
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    PostResult RunOrTryPost(Lane lane, Task task, uint64_t owner = 0);
    bool RunOrPost(Task task);

   private:
    bool TryRun(Task& task);

    // The borrowed turn of this thread, while none of its tasks is running.
    static thread_local Turn* open_turn_;

    EventLoop& loop_;
    Turn* const outer_;
    Turn& owner_;  // this turn, or the one that it has joined
    const bool is_borrowed_;
    const Now now_;
    bool may_run_;
    size_t task_count_ = 0;
  };

  EventLoop(std::string name, Mailbox::Limits limits, ThreadKind kind = ThreadKind::kLoop);
  ~EventLoop();
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  // Starts the thread. `driver` must outlive it.
  void Start(LoopDriver& driver);

  PostResult TryPost(Lane lane, Task task, uint64_t owner = 0) {
    return mailbox_.TryPost(lane, std::move(task), owner);
  }

  // A Turn of one task.
  bool RunOrPost(Task task) { return Turn(*this).RunOrPost(std::move(task)); }
  bool Post(Task task) { return mailbox_.Post(std::move(task)); }

  // How long it has been in turns since its start, whichever thread ran them. Any thread.
  Duration busy_time() const { return Duration(busy_time_.load(std::memory_order_relaxed)); }
  // Returns the number of turns whose CPU time reached kLongTurnMillis[index]. Any thread.
  int64_t long_turns(size_t index) const { return long_turns_[index]; }
  size_t waiting_client_tasks() { return mailbox_.waiting_client_tasks(); }

  // Accepts nothing any more, runs what was accepted, and joins the thread. Idempotent; not from
  // the loop itself.
  void Stop();

 private:
  void Run();
  // `now`: when the turn began.
  void EndTurn(Now now);
  void RunUrgent(Now now);
  void RunLane(Lane lane, Now now);
  LaneQueue& QueueOf(Lane lane);
  size_t queued_tasks() const { return control_.size() + broker_.size() + client_.size(); }

  const std::string name_;
  const ThreadKind kind_;
  Mailbox mailbox_;
  std::thread thread_;
  LoopDriver* driver_ = nullptr;              // set before the thread starts
  std::atomic<Duration::rep> busy_time_ = 0;  // written in turns, so by one thread at a time
  std::array<std::atomic<int64_t>, kLongTurnMillis.size()> long_turns_{};
  Duration cpu_before_turn_{};  // of the thread that runs the turn

  // Loop thread only.
  std::vector<Task> urgent_;
  std::vector<OwnedTask> arrived_;
  LaneQueue control_{/*pauses=*/false};
  LaneQueue broker_{/*pauses=*/false};
  LaneQueue client_{/*pauses=*/true};
};

}  // namespace kvorum
