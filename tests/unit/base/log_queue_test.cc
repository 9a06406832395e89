#include "server/base/log_queue.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <string>

#include "server/base/log.h"
#include "server/base/log_output.h"

namespace kvorum {
namespace {

using std::chrono::steady_clock;

// A pipe that is full, so that the next write to it blocks.
class FullPipe {
 public:
  FullPipe() {
    EXPECT_EQ(::pipe(fds_.data()), 0);
    EXPECT_TRUE(WriteLogText(input(), std::string(::fcntl(input(), F_GETPIPE_SZ), '.')));
  }
  ~FullPipe() {
    ::close(fds_[0]);
    ::close(fds_[1]);
  }
  FullPipe(const FullPipe&) = delete;
  FullPipe& operator=(const FullPipe&) = delete;

  int input() const { return fds_[1]; }

  // Returns what was written after the filling.
  std::string ReadUntil(char last) const {
    std::string text;
    for (char next = 0; next != last && ::read(fds_[0], &next, 1) == 1;) {
      text += next == '.' ? "" : std::string(1, next);
    }
    return text;
  }

 private:
  std::array<int, 2> fds_{};
};

TEST(LogQueueTest, KeepsTheNewestTextsAndCountsTheOthers) {
  const FullPipe pipe;
  LogQueue queue(pipe.input(), 3, "test");
  for (char text = 'a'; text <= 'z'; ++text) {
    queue.Push(std::string(1, text));
  }
  EXPECT_FALSE(queue.Flush(steady_clock::now()));
  const std::string written = pipe.ReadUntil('z');
  EXPECT_TRUE(written.ends_with("xyz")) << written;
  EXPECT_LE(written.size(), 4) << "the thread can have taken one more";
  EXPECT_TRUE(queue.Flush(steady_clock::now() + std::chrono::minutes(1)));
  EXPECT_EQ(queue.dropped_count(), 26 - std::ssize(written));
}

TEST(LogQueueTest, WaitsForTheReaderOfANonBlockingPipe) {
  const FullPipe pipe;
  ASSERT_EQ(::fcntl(pipe.input(), F_SETFL, O_NONBLOCK), 0);
  LogQueue queue(pipe.input(), 3, "test");
  queue.Push("abc");
  ASSERT_FALSE(queue.Flush(steady_clock::now() + std::chrono::milliseconds(50)));
  EXPECT_EQ(pipe.ReadUntil('c'), "abc");
}

TEST(LogQueueTest, CountsTheTextsThatAFullDiskRefuses) {
  const int fd = ::open("/dev/full", O_WRONLY | O_CLOEXEC);
  LogQueue queue(fd, 3, "test");
  queue.Push("a");
  EXPECT_TRUE(queue.Flush(steady_clock::now() + std::chrono::minutes(1)));
  EXPECT_EQ(queue.dropped_count(), 1);
  ::close(fd);
}

// Exits with 0 if only other lines were dropped.
[[noreturn]] void FloodAnUnreadLog() {
  const FullPipe pipe;
  ::dup2(pipe.input(), STDERR_FILENO);
  StartLogQueues();
  for (int i = 0; i < 10'000; ++i) {
    i % 100 == 0 ? LogAuditedChange("a change") : LogWarning("audit", "a denial");
  }
  const DroppedLogLines dropped = CountDroppedLogLines();
  ExitNow(dropped.audit == 0 && dropped.other > 0 ? 0 : 1);
}

TEST(LogQueueDeathTest, AnUnreadLogNeitherLosesChangesToOtherLinesNorPreventsTheExit) {
  EXPECT_EXIT(FloodAnUnreadLog(), testing::ExitedWithCode(0), "");
}

TEST(LogQueueDeathTest, AnExitWritesTheQueuedLines) {
  const auto log_and_exit = [] {
    StartLogQueues();
    for (int i = 1; i <= 1'000; ++i) {
      LogInfo("test", "line {}", i);
    }
    ExitNow(7);
  };
  EXPECT_EXIT(log_and_exit(), testing::ExitedWithCode(7), "INFO test line 1000");
}

}  // namespace
}  // namespace kvorum
