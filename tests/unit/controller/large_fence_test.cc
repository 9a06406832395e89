// Fences that take several turns of the loop.
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

// Broker 1 leads more partitions than one batch can change, and its fence has just begun.
class LargeFenceTest : public ControllerFixture {
 protected:
  static constexpr int kPartitions = 12'000;

  void SetUp() override {
    config.max_idle_interval = Duration(0);
    Activate();
    epoch = RegisterUnfenced(1);
    CreateTopic("a", kPartitions / 2);
    CreateTopic("b", kPartitions / 2);
    const Offset before = log.log_end_offset();
    while (log.log_end_offset() == before) {
      Turn();
    }
    ASSERT_EQ(Led(), kPartitions - static_cast<int64_t>(kMaxRecordsPerBatch));
    ASSERT_FALSE(IsFenced(1));
    ASSERT_EQ(controller().NextDeadline(), now.now);
  }

  void CreateTopic(const std::string& name, int32_t partitions) {
    v1::CreateTopicsRequest request;
    v1::NewTopic& topic = *request.add_topics();
    topic.set_name(name);
    topic.set_partition_count(partitions);
    topic.set_replication_factor(1);
    Submit(request);
    CommitAll();
    ASSERT_NE(committed->topics().Find(name), nullptr);
  }
  void Turn() {
    now.now = controller().NextDeadline();
    controller().HandleTimer(now);
  }
  int64_t Led() { return controller().latest()->topics().LoadOf(BrokerId(1)).leaders; }

  int64_t epoch = 0;
};

TEST_F(LargeFenceTest, CoversTopicsThatAreCreatedMeanwhile) {
  // Topic ids are random, so some of these sort before the partitions that remain.
  for (int i = 0; i < 20; ++i) {
    CreateTopic("new-" + std::to_string(i), 1);
  }
  Turn();
  EXPECT_TRUE(IsFenced(1));
  EXPECT_EQ(Led(), 0);
}

TEST_F(LargeFenceTest, ABrokerThatReturnsMeanwhileGetsAllPartitionsBack) {
  Beat(1, epoch, log.log_end_offset());
  Turn();
  EXPECT_TRUE(IsFenced(1));
  CommitAll();
  Beat(1, epoch, log.log_end_offset());
  EXPECT_FALSE(IsFenced(1));
  EXPECT_EQ(Led(), kPartitions);
}

TEST_F(LargeFenceTest, SparesTheNextIncarnation) {
  const int64_t next_epoch = Register(1, 'b');
  Beat(1, next_epoch, log.log_end_offset());
  Turn();
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(LargeFenceTest, ANewLeaderGrantsAFullSessionAndThenCompletesTheFence) {
  CommitAll();
  controller().Deactivate();
  Activate();
  RunTimersFor(config.broker_session_timeout - Duration(1));
  EXPECT_FALSE(IsFenced(1));
  RunTimersFor(config.broker_session_timeout / 8);
  EXPECT_TRUE(IsFenced(1));
  EXPECT_EQ(Led(), 0);
}

TEST_F(LargeFenceTest, ABrokerThatReturnsToANewLeaderGetsAllPartitionsBack) {
  CommitAll();
  controller().Deactivate();
  Activate();
  controller().NoteRefusedReport(now, Heartbeat(1, epoch, log.log_end_offset()), {});
  Beat(1, epoch, log.log_end_offset());
  EXPECT_FALSE(IsFenced(1));
  EXPECT_EQ(Led(), kPartitions);
}

}  // namespace
}  // namespace kvorum::controller
