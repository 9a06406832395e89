#pragma once

#include <cstdint>
#include <filesystem>

#include "server/config/server_config.h"
#include "server/daemon/memory_limit.h"
#include "server/node/memory_source.h"

namespace kvorum {

// Follows `memory-bytes`, or the limits of the cgroup.
//
// An upgrade can bring a lower limit than the data was stored under, because 0.7.0 ignored
// `memory.high`, and its chart set no `memory-bytes`. The leader goes by the smallest voter, so it
// would erase the histories and refuse new keys. A limit below the hard one is therefore reported
// only after the data was seen to fit into it. A file in the data directory records that, so that
// a later restart never fails for a full memory. Owned by Node, which uses it on one thread at a
// time.
class ProcessMemory final : public MemorySource {
 public:
  // `root` is the directory that contains `proc` and `sys`.
  explicit ProcessMemory(const ServerConfig& config, std::filesystem::path root = "/");

  // Returns the capacity that holds until Adopt.
  int64_t InitialCapacity() const;

  int64_t Adopt(int64_t used, int64_t uncut_capacity) override;
  int64_t Read() override;

 private:
  int64_t LimitInForce() const { return setting_ > 0 ? setting_ : limits_.high; }
  // Returns true if the limit in force is below the hard one, and the data may not fit into it.
  bool IsUnchecked() const { return !is_recorded_ && LimitInForce() < limits_.hard; }

  const int64_t setting_;
  const std::filesystem::path root_;
  const std::filesystem::path record_;
  MemoryLimits limits_;
  bool is_recorded_ = false;
};

}  // namespace kvorum
