#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>

#include "server/config/server_config.h"

// How much memory a controller has, and how it divides that.
namespace kvorum {

// The lowest limits of this process's cgroup and its ancestors, or the machine's memory.
struct MemoryLimits {
  int64_t hard = 0;         // the kernel kills the process above it
  int64_t high = 0;         // the kernel throttles the process above it; at most `hard`
  bool is_complete = true;  // false if there was no descriptor to read a file with
};

// `root` is the directory that contains `proc` and `sys`.
MemoryLimits FindMemoryLimits(const std::filesystem::path& root = "/");

// Returns the setting `memory-bytes`, or the lowest limit if that is 0.
int64_t MemoryOf(const ServerConfig& config);

// Returns the part of `memory` that data can take. The rest is for the process, its buffers and
// its calls.
int64_t DataCapacityOf(int64_t memory);

// Returns the least whole number of MiB whose part for data is at least `capacity` bytes.
int64_t MebibytesForCapacity(int64_t capacity);

// Returns the size of each of the etcd listener's budgets.
size_t EtcdBudgetBytesOf(int64_t memory);

}  // namespace kvorum
