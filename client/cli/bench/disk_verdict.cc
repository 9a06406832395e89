#include "client/cli/bench/disk_verdict.h"

#include <array>
#include <cstdio>
#include <map>
#include <sstream>

namespace kvorum::client::cli {
namespace {

constexpr double kGoodSyncMs = 10;
constexpr double kBearableSyncMs = 100;  // the threshold of the alert in deploy/prometheus
constexpr int64_t kFewestSyncs = 20;     // needed for the grade "good"

struct SyncHistogram {
  std::map<double, double> counts;  // cumulative sync counts by upper bound in seconds
  double seconds = 0;
};

SyncHistogram ReadSyncHistogram(const std::string& metrics) {
  SyncHistogram histogram;
  std::istringstream lines(metrics);
  for (std::string line; std::getline(lines, line);) {
    double bound = 0;
    double value = 0;
    if (std::sscanf(line.c_str(), "kvorum_fsync_duration_seconds_bucket{le=\"%lf\"} %lf", &bound,
                    &value) == 2) {
      histogram.counts[bound] = value;
    } else if (std::sscanf(line.c_str(), "kvorum_fsync_duration_seconds_sum %lf", &value) == 1) {
      histogram.seconds = value;
    }
  }
  return histogram;
}

}  // namespace

DiskVerdict JudgeDisk(const std::string& before, const std::string& after) {
  SyncHistogram first = ReadSyncHistogram(before);
  const SyncHistogram last = ReadSyncHistogram(after);
  if (first.counts.empty() || last.counts.empty()) {
    return {};
  }
  const double syncs = last.counts.rbegin()->second - first.counts.rbegin()->second;
  if (syncs < 1 || last.seconds < first.seconds) {
    return {};  // the controller wrote nothing or restarted
  }
  DiskVerdict verdict{.syncs = static_cast<int64_t>(syncs),
                      .mean_ms = 1000 * (last.seconds - first.seconds) / syncs};
  for (const auto& [bound, count] : last.counts) {
    verdict.p99_bound_ms = 1000 * bound;
    if (100 * (count - first.counts[bound]) >= 99 * syncs) {
      break;
    }
  }
  if (verdict.p99_bound_ms > kGoodSyncMs) {
    verdict.grade = verdict.p99_bound_ms > kBearableSyncMs ? DiskGrade::kTooSlow : DiskGrade::kSlow;
  } else if (verdict.syncs >= kFewestSyncs) {
    verdict.grade = DiskGrade::kGood;
  }
  return verdict;
}

const char* GradeName(DiskGrade grade) {
  return std::array{"good", "unknown", "slow", "too slow"}.at(static_cast<size_t>(grade));
}

const char* GradeMeaning(DiskGrade grade) {
  return std::array{
      "every disk does 99 % of its syncs within 10 ms",
      "a controller did not report its syncs, or performed fewer than 20",
      "a disk takes over 10 ms for more than 1 % of its syncs; it works, and writes wait for it",
      "a disk takes over 100 ms for more than 1 % of its syncs; give the controller an SSD of its "
      "own",
  }
      .at(static_cast<size_t>(grade));
}

}  // namespace kvorum::client::cli
