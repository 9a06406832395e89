#include "server/rpc/api/stream_events.h"

#include <grpcpp/alarm.h>
#include <gtest/gtest.h>

#include <array>
#include <chrono>
#include <future>
#include <thread>

#include "server/publish/committed_log.h"

namespace kvorum::rpc {
namespace {

class NoLog : public publish::CommittedLog {
 public:
  void ReadCommitted(OffsetAndEpoch /*from*/, size_t /*bytes*/, ReadDone /*done*/) override {}
  void ConfirmCommittedEnd(EndDone /*done*/) override {}
};

// Alarms stand for operations, because a test can complete them when it chooses.
class StreamEventsTest : public ::testing::Test {
 protected:
  static constexpr size_t kCount = 100;

  StreamEventsTest() { runner_.Start(); }

  // Starts all operations in one task of the loop, and waits for the end of that task.
  void WriteAll(std::chrono::hours delay) {
    runner_.Post([this, delay](Now, publish::UpdatePublisher&) {
      loop_ = std::this_thread::get_id();
      for (grpc::Alarm& alarm : alarms_) {
        events_.Write(kNoSocket, [&] {
          alarm.Set(&events_.queue(), std::chrono::system_clock::now() + delay, &handler_);
        });
      }
      EXPECT_EQ(handled_, 0U);
      runner_.Post([this](Now, publish::UpdatePublisher&) { written_.set_value(); });
    });
    written_.get_future().wait();
  }

  std::array<grpc::Alarm, kCount> alarms_;
  std::thread::id loop_;
  size_t handled_ = 0;
  size_t failed_ = 0;
  std::promise<void> written_;
  std::promise<size_t> failures_;
  StreamEvents::Handler handler_ = [this](Now, publish::UpdatePublisher&, bool ok) {
    EXPECT_EQ(std::this_thread::get_id(), loop_);
    failed_ += ok ? 0 : 1;
    if (++handled_ == kCount) {
      failures_.set_value(failed_);
    }
  };
  NoLog log_;
  PublishRunner runner_{publish::PublisherConfig(), log_};
  StreamEvents events_{runner_};
};

TEST_F(StreamEventsTest, AnImmediateCompletionIsHandledInALaterTask) {
  WriteAll(std::chrono::hours(-1));
  EXPECT_EQ(failures_.get_future().get(), 0U);
}

TEST_F(StreamEventsTest, ALateCompletionWakesTheIdleLoop) {
  WriteAll(std::chrono::hours(1));
  for (grpc::Alarm& alarm : alarms_) {
    alarm.Cancel();
  }
  EXPECT_EQ(failures_.get_future().get(), kCount);
}

}  // namespace
}  // namespace kvorum::rpc
