#include "server/daemon/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"

namespace kvorum {

int64_t FindMemoryLimit(const std::filesystem::path& root) {
  int64_t lowest = int64_t{sysconf(_SC_PHYS_PAGES)} * sysconf(_SC_PAGESIZE);
  std::ifstream groups(root / "proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    // A line has an id, the controllers and a path. Version 2 of cgroups names no controller.
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() != 3 || (!fields[1].empty() && fields[1] != "memory")) {
      continue;
    }
    std::filesystem::path folder = root / "sys/fs/cgroup" / fields[1];
    for (const std::filesystem::path& name : std::filesystem::path(fields[2])) {
      folder /= name.relative_path();
      std::ifstream file(folder / (fields[1].empty() ? "memory.max" : "memory.limit_in_bytes"));
      // Without a limit, the file is missing or says "max".
      if (int64_t limit = 0; file >> limit) {
        lowest = std::min(lowest, limit);
      }
    }
  }
  return lowest;
}

int64_t MemoryOf(const ServerConfig& config) {
  return config.memory_bytes > 0 ? config.memory_bytes : FindMemoryLimit();
}

int64_t DataCapacityOf(int64_t memory) {
  constexpr int64_t kBaseBytes = int64_t{256} << 20;
  return std::max(memory - kBaseBytes, memory / 4) / 4 * 3;
}

size_t EtcdBudgetBytesOf(int64_t memory) {
  return static_cast<size_t>(std::clamp(memory / 8, int64_t{32} << 20, int64_t{256} << 20));
}

}  // namespace kvorum
