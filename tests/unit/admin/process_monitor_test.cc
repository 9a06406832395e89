#include "server/admin/process_monitor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <vector>

namespace kvorum {
namespace {

using std::chrono::seconds;
using testing::ElementsAre;

constexpr seconds kTimeout(10);

TEST(ProcessMonitorTest, NamesALoopSoonerThanAPoolAndEachOnce) {
  const v1::ProcessHealth process = FindStuckThreads({{"busy loop", ThreadKind::kLoop, seconds(9)},
                                                      {"loop", ThreadKind::kLoop, seconds(10)},
                                                      {"busy", ThreadKind::kWorker, seconds(59)},
                                                      {"pool", ThreadKind::kWorker, seconds(60)},
                                                      {"pool", ThreadKind::kWorker, seconds(0)},
                                                      {"pool", ThreadKind::kWorker, seconds(99)}},
                                                     kTimeout);
  EXPECT_THAT(process.stuck_loops(), ElementsAre("loop"));
  EXPECT_THAT(process.stuck_workers(), ElementsAre("pool"));
}

TEST(ProcessMonitorTest, OnlyALoopThatIsStuckForMinutesNeedsARestart) {
  EXPECT_FALSE(NeedsRestart({{"loop", ThreadKind::kLoop, seconds(299)}}, kTimeout, false));
  EXPECT_TRUE(NeedsRestart({{"loop", ThreadKind::kLoop, seconds(300)}}, kTimeout, false));
  EXPECT_FALSE(NeedsRestart({{"pool", ThreadKind::kWorker, seconds(9'999)}}, kTimeout, false));
}

TEST(ProcessMonitorTest, TheLastCopyOfTheDataIsNeverRestarted) {
  EXPECT_FALSE(NeedsRestart({{"loop", ThreadKind::kLoop, seconds(300)}}, kTimeout,
                            /*is_directory_deleted=*/true));
}

}  // namespace
}  // namespace kvorum
