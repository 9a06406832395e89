#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/base/fair_queue.h"
#include "server/base/time.h"

namespace kvorum::http {

// Holds the work of a server's loop, and runs it in turns. A turn reads from the connections, runs
// the application's tasks, and writes to the connections. Reading and writing have a time limit,
// because a client with many connections could otherwise stop the loop. Only that loop may use it.
class TurnQueue {
 public:
  // No further read begins in a turn after this time. Writes have the same limit.
  static constexpr Duration kMaxTimePerPhase = std::chrono::milliseconds(2);

  using Step = absl::AnyInvocable<void(Now)>;
  using Steps = FairQueue<uint64_t, Step, Duration>;

  // The size of a connection's last read. A bulky read can complete a large request.
  enum class Input : uint8_t { kNone, kSmall, kBulky };

  // Turns of bulky reads alternate with those of the others, so that a backlog of one kind cannot
  // starve the other. Within a kind, the owners get equal time, and an owner's new connections
  // count as another owner.
  void AddRead(uint64_t owner, Input last_input, Step read);
  // The owners get equal time.
  void AddWrite(uint64_t owner, Step write);
  // Tasks keep their order, and run before and after the reads of a turn.
  void AddTask(absl::AnyInvocable<void()> task) { tasks_.push_back(std::move(task)); }

  bool empty() const {
    return tasks_.empty() && small_reads_.size() + bulky_reads_.size() + writes_.size() == 0;
  }
  void RunTurn();

 private:
  void RunTasks();
  void RunReads();

  Steps small_reads_;  // including the first reads
  Steps bulky_reads_;
  Steps writes_;
  Duration small_credit_{};  // for which a backlog of small reads still precedes the bulky ones
  std::vector<absl::AnyInvocable<void()>> tasks_;
  std::vector<absl::AnyInvocable<void()>> running_tasks_;
};

}  // namespace kvorum::http
