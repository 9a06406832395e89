#include "server/daemon/process_memory.h"

#include <algorithm>
#include <fstream>
#include <system_error>
#include <utility>

#include "server/base/exit_codes.h"
#include "server/base/log.h"
#include "server/base/log_output.h"
#include "server/base/mutants.h"

namespace kvorum {

ProcessMemory::ProcessMemory(const ServerConfig& config, std::filesystem::path root)
    : setting_(config.memory_bytes),
      root_(std::move(root)),
      record_(std::filesystem::path(config.data_dir) / "memory.checked"),
      limits_(FindMemoryLimits(root_)) {
  std::error_code ignored;
  // A Kafka cluster has no tenants, and its directories get no further file.
  is_recorded_ = config.kafka_listener.has_value() || std::filesystem::exists(record_, ignored);
  KVORUM_MUTANT(UpgradeShrinksRoom, is_recorded_ = true);
}

int64_t ProcessMemory::InitialCapacity() const {
  return DataCapacityOf(IsUnchecked() ? limits_.hard : LimitInForce());
}

int64_t ProcessMemory::Adopt(int64_t used, int64_t uncut_capacity) {
  const int64_t capacity = DataCapacityOf(LimitInForce());
  if (IsUnchecked() && used > capacity) {
    LogError("node",
             "the stored data takes {} MiB of memory, but {} is {} MiB, which leaves {} MiB for "
             "data. The cluster would erase the tenants' histories and refuse new keys, so this "
             "controller stops. Set it to at least {}MiB",
             used >> 20, setting_ > 0 ? "memory-bytes" : "the cgroup's memory.high",
             LimitInForce() >> 20, capacity >> 20,
             std::min(MebibytesForCapacity(uncut_capacity), ((limits_.hard - 1) >> 20) + 1));
    ExitNow(kExitUsage);  // during a graceful shutdown, the node would report that it is ready
  }
  return capacity;
}

int64_t ProcessMemory::Read() {
  const MemoryLimits limits = FindMemoryLimits(root_);
  if (!limits.is_complete) {
    return 0;
  }
  const int64_t before = LimitInForce();
  limits_ = limits;
  if (LimitInForce() != before) {
    LogInfo("node", "the memory limit has changed from {} to {} MiB", before >> 20,
            LimitInForce() >> 20);
  }
  // If the file is lost, the next start only repeats the check.
  if (IsUnchecked()) {
    is_recorded_ = std::ofstream(record_).is_open();
  }
  return DataCapacityOf(LimitInForce());
}

}  // namespace kvorum
