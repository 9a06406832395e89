// The sessions of Kafka brokers, metadata rule C7.
#include <gtest/gtest.h>

#include <chrono>

#include "tests/unit/controller/controller_fixture.h"
#include "tests/unit/kafka/kafka_requests.h"

namespace kvorum::controller {
namespace {

class KafkaSessionsTest : public ControllerFixture {
 protected:
  void SetUp() override {
    config.max_idle_interval = Duration(0);
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    log.voters = {KafkaController(9001)};
    Activate();
    Submit(EnableKafka());
    const CommandHeard heard = Submit(AsKafkaBroker(Registration(1)));
    CommitAll();
    ASSERT_TRUE(heard->is_ok()) << heard->status();
    epoch_ = std::get<v1::RegisterBrokerResponse>(**heard->reply).broker_epoch();
  }

  void UnfenceAndFailOver() {
    Beat(1, epoch_, log.log_end_offset());
    CommitAll();
    controller().Deactivate();
    Activate();
  }
  // Returns how many seconds the broker stays unfenced if it makes contact every second.
  int SecondsUntilFenced() {
    int seconds = 0;
    for (; !IsFenced(1) && seconds < 100; ++seconds) {
      controller().ExtendFirstSession(now, BrokerId(1));
      RunTimersFor(std::chrono::seconds(1));
    }
    return seconds;
  }

  int64_t epoch_ = 0;
};

TEST_F(KafkaSessionsTest, ABrokerIsUnfencedOnceItHasAppliedItsRegistration) {
  Submit(Put("later"));
  CommitAll();
  Beat(1, epoch_, Offset(epoch_ + 1));
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(KafkaSessionsTest, ABrokerAlsoNeedsEveryWriteThatWaitedForBrokers) {
  v1::PutEntryRequest put = Put("awaited");
  put.mutable_options()->set_wait(v1::WAIT_APPLIED_BY_ALL);
  Submit(put);
  CommitAll();
  Beat(1, epoch_, Offset(epoch_ + 1));
  EXPECT_TRUE(IsFenced(1));
  Beat(1, epoch_, log.log_end_offset());
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(KafkaSessionsTest, SignsOfLifeExtendTheFirstSessionTo45Seconds) {
  UnfenceAndFailOver();
  EXPECT_NEAR(SecondsUntilFenced(), 46, 1);
}

TEST_F(KafkaSessionsTest, SignsOfLifeDoNotCountAfterTheFirstHeartbeat) {
  UnfenceAndFailOver();
  Beat(1, epoch_, log.log_end_offset());
  EXPECT_NEAR(SecondsUntilFenced(), 10, 1);
}

}  // namespace
}  // namespace kvorum::controller
