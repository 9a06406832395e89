#pragma once

#include <sys/types.h>

#include <map>
#include <string>

namespace kvorum::bench {

// What the scheduler has counted of some threads.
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

// Counts what the threads of a process spend from now on, by /proc. Those that end are lost.
class ThreadMeter {
 public:
  explicit ThreadMeter(pid_t pid);

  // By the threads' names.
  std::map<std::string, ThreadCost> Read() const;
  ThreadCost ReadTotal() const;

 private:
  std::string tasks_;
  std::map<std::string, ThreadCost> before_;  // by the thread's folder
};

}  // namespace kvorum::bench
