// Entries with a time to live (metadata rule E5).
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "server/metadata/configs/config_keys.h"
#include "server/metadata/restored_image.h"
#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

class ExpiringEntriesTest : public ControllerFixture {
 protected:
  using Ms = std::chrono::milliseconds;

  ExpiringEntriesTest() {
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    config.max_idle_interval = {};
  }

  static v1::PutExpiringEntryRequest Expiring(const std::string& key, int64_t ttl_seconds) {
    v1::PutExpiringEntryRequest request;
    request.set_key(key);
    request.mutable_ttl()->set_seconds(ttl_seconds);
    return request;
  }
  bool Has(const std::string& key) { return controller().latest()->entries().Find(key) != nullptr; }
};

TEST_F(ExpiringEntriesTest, EntryLastsItsTimeAndAtMostASecondLonger) {
  Activate();
  for (const int phase_ms : {0, 1, 500, 999, 5'000}) {
    Submit(Expiring("other", 3));
    RunTimersFor(Ms(phase_ms));
    Submit(Expiring("k", 2));
    RunTimersFor(Ms(1'999));
    EXPECT_TRUE(Has("k")) << phase_ms;
    RunTimersFor(Ms(1'001));
    EXPECT_FALSE(Has("k")) << phase_ms;
  }
  CommitAll();
}

TEST_F(ExpiringEntriesTest, LateTimersDoNotAddUp) {
  Activate();
  Submit(Expiring("k", 100));
  int elapsed_ms = 0;
  for (; Has("k"); elapsed_ms += 700) {
    Advance(Ms(700));
    controller().HandleTimer(now);
  }
  EXPECT_GE(elapsed_ms, 100'000);
  EXPECT_LE(elapsed_ms, 101'700);
}

TEST_F(ExpiringEntriesTest, EntryThatIsWrittenWhileStepsAreOverdueDoesNotExpireEarly) {
  Activate();
  Submit(Expiring("other", 100));
  Advance(Ms(4'500));
  Submit(Expiring("k", 2));
  RunTimersFor(Ms(1'999));
  EXPECT_TRUE(Has("k"));
  RunTimersFor(Ms(1'001));
  EXPECT_FALSE(Has("k"));
}

TEST_F(ExpiringEntriesTest, PlainPutClearsTheTimeAndStopsTheClock) {
  Activate();
  Submit(Expiring("k", 1));
  Submit(Put("k"));
  const Offset end = log.log_end_offset();
  RunTimersFor(Ms(5'000));
  EXPECT_TRUE(Has("k"));
  EXPECT_EQ(log.log_end_offset(), end);
}

TEST_F(ExpiringEntriesTest, OutageAndWallClockDoNotCountButTheElapsedTimeSurvives) {
  Activate();
  Submit(Expiring("k", 10));
  RunTimersFor(Ms(6'000));
  CommitAll();
  controller().Deactivate();
  Advance(std::chrono::hours(1));
  now.wall_ms += 1'000'000'000;
  Activate();
  RunTimersFor(Ms(3'999));
  EXPECT_TRUE(Has("k"));
  RunTimersFor(Ms(1'001));
  EXPECT_FALSE(Has("k"));
}

TEST_F(ExpiringEntriesTest, RestoredClusterKeepsTheRemainingTimeUntilItIsResumed) {
  Activate();
  Submit(Expiring("k", 10));
  RunTimersFor(Ms(6'000));
  CommitAll();
  committed = RestoredImage(committed, RestoredBrokers::kHeldBack).value();
  log.TruncateTo(Offset(0));
  log.TruncateTo(committed->provenance().end_offset);
  Recover();
  RunTimersFor(Ms(60'000));
  v1::AlterConfigsRequest resume;
  auto& item = *resume.add_resources();
  item.mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
  item.add_operations()->set_name(kUnfenceEnable);
  item.mutable_operations(0)->set_operation(v1::CONFIG_OPERATION_DELETE);
  Submit(resume);
  RunTimersFor(Ms(3'999));
  EXPECT_TRUE(Has("k"));
  RunTimersFor(Ms(1'001));
  EXPECT_FALSE(Has("k"));
}

TEST_F(ExpiringEntriesTest, DueEntriesAreRemovedInSmallTurns) {
  Activate();
  v1::CommitRequest transaction;
  for (int i = 0; i < 700; ++i) {
    *transaction.add_operations()->mutable_put_expiring_entry() = Expiring(std::to_string(i), 1);
  }
  Submit(transaction);
  RunTimersFor(Ms(1'999));
  Advance(Ms(1));
  controller().HandleTimer(now);
  EXPECT_EQ(controller().latest()->entries().total.count, 200);
  RunTimersFor(Ms(0));
  EXPECT_EQ(controller().latest()->entries().total.count, 0);
}

}  // namespace
}  // namespace kvorum::controller
