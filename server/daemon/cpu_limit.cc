#include "server/daemon/cpu_limit.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "server/daemon/cgroup.h"

namespace kvorum {

int CountAllowedCores() {
  cpu_set_t allowed{};
  // The call fails if the machine has more cores than the set can hold.
  return sched_getaffinity(0, sizeof(allowed), &allowed) == 0
             ? CPU_COUNT(&allowed)
             : static_cast<int>(sysconf(_SC_NPROCESSORS_ONLN));
}

double LimitCoresByCgroup(int cores, const std::filesystem::path& root) {
  double lowest = cores;
  std::ifstream groups(root / "proc/self/cgroup");
  for (const std::filesystem::path& folder : CgroupFolders(groups, root, "cpu")) {
    double quota = 0;
    double period = 0;
    // Without a limit, the quota is "max" in version 2 of cgroups, and -1 in version 1.
    if (!(std::ifstream(folder / "cpu.max") >> quota >> period)) {
      std::ifstream(folder / "cpu.cfs_quota_us") >> quota;
      std::ifstream(folder / "cpu.cfs_period_us") >> period;
    }
    if (quota > 0 && period > 0) {
      lowest = std::min(lowest, quota / period);
    }
  }
  return lowest;
}

size_t EtcdLoopsFor(double cores) { return static_cast<size_t>(std::clamp(cores / 2, 1.0, 8.0)); }

}  // namespace kvorum
