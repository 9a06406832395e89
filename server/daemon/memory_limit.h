#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>

#include "server/config/server_config.h"

// How much memory a controller has, and how it divides that.
namespace kvorum {

// Returns the lowest limit of this process's cgroup and its ancestors, or the machine's memory if
// that is less. `root` is the directory that contains `proc` and `sys`.
int64_t FindMemoryLimit(const std::filesystem::path& root = "/");

// Returns the setting `memory-bytes`, or FindMemoryLimit() if that is 0.
int64_t MemoryOf(const ServerConfig& config);

// Returns the part of `memory` that data can take. The rest is for the process, its buffers and
// its calls.
int64_t DataCapacityOf(int64_t memory);

// Returns the size of each of the etcd listener's budgets.
size_t EtcdBudgetBytesOf(int64_t memory);

}  // namespace kvorum
