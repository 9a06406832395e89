#include "tests/bench/thread_costs.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>

namespace kvorum::bench {
namespace {

ThreadCost ReadThread(const std::filesystem::path& folder) {
  ThreadCost cost;
  double cpu_ns = 0;
  std::ifstream(folder / "schedstat") >> cpu_ns;
  cost.cpu_us = cpu_ns / 1000;
  std::ifstream status(folder / "status");
  for (std::string word; status >> word;) {
    if (word == "voluntary_ctxt_switches:") {
      status >> cost.sleeps;
    } else if (word == "nonvoluntary_ctxt_switches:") {
      status >> cost.preemptions;
    }
  }
  return cost;
}

}  // namespace

ThreadMeter::ThreadMeter(pid_t pid) : tasks_(fmt::format("/proc/{}/task", pid)) {
  for (const auto& task : std::filesystem::directory_iterator(tasks_)) {
    before_[task.path()] = ReadThread(task.path());
  }
}

std::map<std::string, ThreadCost> ThreadMeter::Read() const {
  std::map<std::string, ThreadCost> costs;
  for (const auto& task : std::filesystem::directory_iterator(tasks_)) {
    std::string name;
    std::getline(std::ifstream(task.path() / "comm"), name);
    costs[name].Add(ReadThread(task.path()));
    if (const auto before = before_.find(task.path()); before != before_.end()) {
      costs[name].Add(before->second, -1);
    }
  }
  return costs;
}

ThreadCost ThreadMeter::ReadTotal() const {
  ThreadCost total;
  for (const auto& [name, cost] : Read()) {
    total.Add(cost);
  }
  return total;
}

}  // namespace kvorum::bench
