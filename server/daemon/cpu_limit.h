#pragma once

#include <cstddef>
#include <filesystem>

namespace kvorum {

// Returns the number of cores on which this process may run.
int CountAllowedCores();

// Returns `cores`, or the lowest quota of this process's cgroup and its ancestors if that is less.
// `root` is the directory that contains `proc` and `sys`.
double LimitCoresByCgroup(int cores, const std::filesystem::path& root = "/");

// Returns the default of the setting `etcd-loops`. It leaves half of the cores to the node loop,
// the store and the kernel's networking.
size_t EtcdLoopsFor(double cores);

}  // namespace kvorum
