#include "client/cli/bench/disk_verdict.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace kvorum::client::cli {
namespace {

// Returns metrics for the given numbers of syncs that took 1 ms, 50 ms and 1 s.
std::string SyncMetrics(int quick, int slow, int stalled) {
  return fmt::format(
      "{0}_sum {1}\n{0}_bucket{{le=\"0.01\"}} {2}\n{0}_bucket{{le=\"0.1\"}} {3}\n"
      "{0}_bucket{{le=\"+Inf\"}} {4}\n",
      "kvorum_fsync_duration_seconds", quick * 0.001 + slow * 0.05 + stalled, quick, quick + slow,
      quick + slow + stalled);
}

TEST(DiskVerdictTest, JudgesByThe99thPercentileOfTheLoadAlone) {
  const std::string before = SyncMetrics(0, 0, 500);
  EXPECT_EQ(JudgeDisk(before, SyncMetrics(99, 0, 501)).grade, DiskGrade::kGood);
  EXPECT_EQ(JudgeDisk(before, SyncMetrics(98, 1, 501)).grade, DiskGrade::kSlow);
  EXPECT_EQ(JudgeDisk(before, SyncMetrics(98, 0, 502)).grade, DiskGrade::kTooSlow);
  EXPECT_NEAR(JudgeDisk(before, SyncMetrics(0, 10, 500)).mean_ms, 50, 0.01);
}

TEST(DiskVerdictTest, CallsNoDiskGoodWithoutEvidence) {
  for (const std::string& after : {std::string(), SyncMetrics(50, 0, 0), SyncMetrics(119, 0, 0)}) {
    EXPECT_EQ(JudgeDisk(SyncMetrics(100, 0, 0), after).grade, DiskGrade::kUnknown) << after;
  }
}

}  // namespace
}  // namespace kvorum::client::cli
