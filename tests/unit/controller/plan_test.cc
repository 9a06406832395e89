// Tests the plan in isolation: its input, its writes to the log, and the comparison on commit.
#include "server/leader/plan.h"

#include <gtest/gtest.h>

#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

constexpr Duration kIdle = std::chrono::milliseconds(500);

class PlanTest : public testing::Test {
 protected:
  void Start() { plan.Start(now, Epoch(7), committed); }

  static v1::MetadataRecord Entry(const std::string& key) {
    v1::MetadataRecord record;
    record.mutable_entry()->set_key(key);
    record.mutable_entry()->set_value("v");
    record.mutable_entry()->set_version(1);
    return record;
  }
  // Returns the image that results from applying the log.
  std::shared_ptr<const MetadataImage> Applied() {
    MetadataDelta delta(*committed);
    for (const FakeLogAppender::Batch& batch : log.batches) {
      Offset offset = batch.base_offset;
      for (const v1::MetadataRecord& record : batch.records) {
        delta.Replay(record, offset);
        ++offset;
      }
    }
    return delta.Apply({log.log_end_offset(), Epoch(7), now.wall_ms});
  }

  FakeLogAppender log;
  Now now{TimePoint(std::chrono::seconds(1000)), 5'000'000};
  std::shared_ptr<const MetadataImage> committed =
      MetadataDelta(*MetadataImage::Empty()).Apply({Offset(1), Epoch(6), 0});
  Plan plan{log, /*max_recent_changes=*/100, kIdle};
};

TEST_F(PlanTest, HoldsWhatIsAppendedBeforeItIsCommitted) {
  Start();
  plan.AppendBatch(now, {Entry("a"), Entry("b")});
  EXPECT_NE(plan.latest()->entries().Find("b"), nullptr);
  EXPECT_EQ(plan.committed()->entries().Find("b"), nullptr);
  EXPECT_EQ(plan.latest()->provenance().end_offset, log.log_end_offset());
  plan.OnCommitted(Applied());
  EXPECT_NE(plan.committed()->entries().Find("b"), nullptr);
  EXPECT_EQ(plan.committed_end(), log.log_end_offset());
}

TEST_F(PlanTest, PutsStepsIntoOneBatchAndShowsEachWhatWasBefore) {
  Start();
  int steps = 0;
  plan.AppendSteps(now, [&](const MetadataImage& image, const PartitionKey&, size_t) {
    EXPECT_EQ(image.entries().Find("0") != nullptr, steps > 0);
    SweepStep step;
    step.records = {Entry(std::to_string(steps))};
    step.is_done = ++steps == 3;
    return step;
  });
  ASSERT_EQ(log.batches.size(), 1u);
  EXPECT_EQ(log.batches[0].records.size(), 3u);
}

TEST_F(PlanTest, WantsARecordWhenTheLogWasIdleForLong) {
  Start();
  EXPECT_EQ(plan.next_idle_record(), now.now + kIdle);
  now.now += kIdle / 2;
  plan.AppendBatch(now, {Entry("a")});
  EXPECT_EQ(plan.next_idle_record(), now.now + kIdle);
  plan.Stop();
  EXPECT_EQ(plan.next_idle_record(), kNever);
}

using PlanDeathTest = PlanTest;

TEST_F(PlanDeathTest, EndsTheProcessWhenSomethingElseCommits) {
  Start();
  plan.AppendBatch(now, {Entry("a")});
  const auto other = MetadataDelta(*committed).Apply({log.log_end_offset(), Epoch(7), 0});
  EXPECT_DEATH(plan.OnCommitted(other), "was planned with hash");
}

}  // namespace
}  // namespace kvorum::controller
