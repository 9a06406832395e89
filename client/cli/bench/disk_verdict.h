#pragma once

#include <cstdint>
#include <string>

namespace kvorum::client::cli {

// Ordered from best to worst. A cluster gets the grade of its worst disk.
enum class DiskGrade { kGood, kUnknown, kSlow, kTooSlow };

// The sync latency of a controller's log during a benchmark.
struct DiskVerdict {
  DiskGrade grade = DiskGrade::kUnknown;
  int64_t syncs = 0;
  double mean_ms = 0;
  double p99_bound_ms = 0;  // the upper bound of a histogram bucket; may be infinite
};

// Grades a disk from the controller's /metrics output before and after the benchmark.
DiskVerdict JudgeDisk(const std::string& before, const std::string& after);

// Returns "good", "unknown", "slow" or "too slow".
const char* GradeName(DiskGrade grade);
// Returns an explanation of the cluster's worst grade.
const char* GradeMeaning(DiskGrade grade);

}  // namespace kvorum::client::cli
