#include "server/observability/process_metrics.h"

#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>
#include <system_error>

namespace kvorum {
namespace {

constexpr int kFieldsBeforeStartTime = 19;  // after the program name in /proc/self/stat

double ToSeconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
}

std::optional<double> ReadStartTime() {
  std::string line;
  std::ifstream stat("/proc/self/stat");
  std::getline(stat, line);
  // The name may hold spaces and parentheses itself.
  std::istringstream fields(line.substr(std::min(line.rfind(')') + 1, line.size())));
  std::string skipped;
  for (int i = 0; i < kFieldsBeforeStartTime; ++i) {
    fields >> skipped;
  }
  double ticks_after_boot = 0;
  timespec since_boot{};
  if (!(fields >> ticks_after_boot) || clock_gettime(CLOCK_BOOTTIME, &since_boot) != 0) {
    return std::nullopt;
  }
  const std::chrono::duration<double> now = std::chrono::system_clock::now().time_since_epoch();
  const double age = static_cast<double>(since_boot.tv_sec) +
                     static_cast<double>(since_boot.tv_nsec) / 1e9 -
                     ticks_after_boot / static_cast<double>(sysconf(_SC_CLK_TCK));
  return now.count() - age;
}

void AddMemory(MetricSnapshot& page) {
  double virtual_pages = 0;
  double resident_pages = 0;
  if (std::ifstream("/proc/self/statm") >> virtual_pages >> resident_pages) {
    const auto page_bytes = static_cast<double>(sysconf(_SC_PAGESIZE));
    page.Add("process_resident_memory_bytes", resident_pages * page_bytes);
    page.Add("process_virtual_memory_bytes", virtual_pages * page_bytes);
  }
}

void AddDescriptors(MetricSnapshot& page) {
  std::error_code error;
  int open = -1;  // the iterator's own does not count
  for (std::filesystem::directory_iterator it("/proc/self/fd", error), end; !error && it != end;
       it.increment(error)) {
    ++open;
  }
  if (!error) {
    page.Add("process_open_fds", open);
  }
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    page.Add("process_max_fds", static_cast<double>(limit.rlim_cur));
  }
}

}  // namespace

void AddProcess(MetricSnapshot& page) {
  rusage usage{};
  if (getrusage(RUSAGE_SELF, &usage) == 0) {
    page.Add("process_cpu_seconds_total", ToSeconds(usage.ru_utime) + ToSeconds(usage.ru_stime));
  }
  AddMemory(page);
  // Read only once, so that a clock change does not look like a restart.
  static const std::optional<double> start_time = ReadStartTime();
  if (start_time.has_value()) {
    page.Add("process_start_time_seconds", *start_time);
  }
  AddDescriptors(page);
}

}  // namespace kvorum
