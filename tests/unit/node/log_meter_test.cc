#include "server/node/log_meter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace kvorum {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

class LogMeterTest : public testing::Test {
 protected:
  // Runs a turn that writes a batch in `epoch` and commits everything below `committed`.
  void Turn(int64_t ms, std::optional<Epoch> epoch, std::optional<Offset> committed, Epoch led) {
    raft::Effects effects;
    if (epoch.has_value()) {
      RecordBatch batch{.base_offset = end_, .record_count = 2, .epoch = *epoch};
      end_ = batch.end_offset();
      effects.writes.emplace_back().append.push_back(batch);
    }
    effects.high_watermark = committed;
    meter_.OnEffects(TimePoint(milliseconds(ms)), effects, led);
  }

  std::vector<Duration> committed_;
  LogMeter meter_{[this](Duration took) { committed_.push_back(took); }};

 private:
  Offset end_{0};
};

TEST_F(LogMeterTest, TimesEachBatchOfTheLeaderUntilItIsCommitted) {
  const Epoch epoch(4);
  Turn(0, epoch, std::nullopt, epoch);
  Turn(3, epoch, Offset(1), epoch);
  EXPECT_THAT(committed_, IsEmpty()) << "half of a batch";
  Turn(10, epoch, Offset(4), epoch);
  EXPECT_THAT(committed_, ElementsAre(milliseconds(10), milliseconds(7)));
  EXPECT_EQ(meter_.appended_records(), 6);
  EXPECT_EQ(meter_.fetched_records(), 0);
}

TEST_F(LogMeterTest, ForgetsWhatAnotherLeaderDecidesAbout) {
  Turn(0, Epoch(4), std::nullopt, Epoch(4));
  Turn(5, Epoch(5), std::nullopt, Epoch(0));
  EXPECT_EQ(meter_.fetched_records(), 2);
  Turn(9, Epoch(6), Offset(4), Epoch(6));
  EXPECT_THAT(committed_, IsEmpty());
}

}  // namespace
}  // namespace kvorum
