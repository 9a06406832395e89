#pragma once

#include <sys/types.h>

#include <map>
#include <string>

namespace kvorum::bench {

// Scheduler statistics for a group of threads.
struct ThreadCost {
  double cpu_us = 0;
  double sleeps = 0;
  double preemptions = 0;

  void Add(const ThreadCost& other, double factor = 1) {
    cpu_us += other.cpu_us * factor;
    sleeps += other.sleeps * factor;
    preemptions += other.preemptions * factor;
  }
};

// Measures the threads of a process through /proc, starting at construction. Threads that exit are
// not counted.
class ThreadMeter {
 public:
  explicit ThreadMeter(pid_t pid);

  // Returns the costs by thread name.
  std::map<std::string, ThreadCost> Read() const;
  ThreadCost ReadTotal() const;

 private:
  std::string tasks_;
  std::map<std::string, ThreadCost> before_;  // by the thread's folder
};

}  // namespace kvorum::bench
