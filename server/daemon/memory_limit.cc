#include "server/daemon/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>

#include "server/daemon/cgroup.h"

namespace kvorum {
namespace {

constexpr int64_t kMemoryWithoutData = int64_t{256} << 20;

}  // namespace

MemoryLimits FindMemoryLimits(const std::filesystem::path& root) {
  const int64_t of_machine = int64_t{sysconf(_SC_PHYS_PAGES)} * sysconf(_SC_PAGESIZE);
  MemoryLimits limits{.hard = of_machine, .high = of_machine};
  const auto open = [&limits](const std::filesystem::path& path) {
    std::ifstream file(path);
    if (!file && (errno == EMFILE || errno == ENFILE)) {
      limits.is_complete = false;
    }
    return file;
  };
  const auto lower = [&open](int64_t& lowest, const std::filesystem::path& path) {
    // Without a limit, the file is missing or says "max".
    if (int64_t limit = 0; open(path) >> limit) {
      lowest = std::min(lowest, limit);
    }
  };
  std::ifstream groups = open(root / "proc/self/cgroup");
  for (const std::filesystem::path& folder : CgroupFolders(groups, root, "memory")) {
    lower(limits.hard, folder / "memory.max");
    lower(limits.hard, folder / "memory.limit_in_bytes");  // in version 1 of cgroups
    lower(limits.high, folder / "memory.high");
  }
  limits.high = std::min(limits.high, limits.hard);
  return limits;
}

int64_t MemoryOf(const ServerConfig& config) {
  return config.memory_bytes > 0 ? config.memory_bytes : FindMemoryLimits().high;
}

int64_t DataCapacityOf(int64_t memory) {
  return std::max(memory - kMemoryWithoutData, memory / 4) / 4 * 3;
}

int64_t MebibytesForCapacity(int64_t capacity) {
  constexpr int64_t kMebibyte = 1 << 20;
  const int64_t with_margin = (capacity + 2) / 3 * 4;
  return (std::min(with_margin + kMemoryWithoutData, 4 * with_margin) + kMebibyte - 1) / kMebibyte;
}

size_t EtcdBudgetBytesOf(int64_t memory) {
  return static_cast<size_t>(std::clamp(memory / 8, int64_t{32} << 20, int64_t{256} << 20));
}

}  // namespace kvorum
