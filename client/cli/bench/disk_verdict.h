#pragma once

#include <cstdint>
#include <string>

namespace kvorum::client::cli {

// From best to worst; a cluster is as good as its worst disk.
enum class DiskGrade { kGood, kUnknown, kSlow, kTooSlow };

// How a controller's log was synced during a load.
struct DiskVerdict {
  DiskGrade grade = DiskGrade::kUnknown;
  int64_t syncs = 0;
  double mean_ms = 0;
  double p99_bound_ms = 0;  // the bound of a histogram's bucket; may be infinite
};

// Judges by what the controller's /metrics said before and after the load.
DiskVerdict JudgeDisk(const std::string& before, const std::string& after);

// "good", "unknown", "slow", "too slow".
const char* GradeName(DiskGrade grade);
// What the grade of the worst disk means for the cluster.
const char* GradeMeaning(DiskGrade grade);

}  // namespace kvorum::client::cli
