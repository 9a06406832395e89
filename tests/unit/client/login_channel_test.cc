#include "client/login_channel.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <future>

#include "absl/synchronization/mutex.h"

#if GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR == 51
namespace kvorum::client {
namespace {

// Creates a channel, and returns how many of two threads have ENOENT after waiting for a mutex.
int CountFalseErrors() {
  const auto channel =
      CreateLoginChannel("127.0.0.1:1", grpc::InsecureChannelCredentials(), {}, std::nullopt);
  absl::Mutex mutex;
  mutex.Lock();
  const auto wait = [&mutex] {
    errno = EINPROGRESS;
    const absl::MutexLock lock(&mutex);
    return errno == ENOENT ? 1 : 0;
  };
  auto first = std::async(std::launch::async, wait);
  auto second = std::async(std::launch::async, wait);
  second.wait_for(std::chrono::milliseconds(100));  // a mutex does not reveal its waiters
  mutex.Unlock();
  return first.get() + second.get();
}

// This needs a new process, because only the first contention is affected.
TEST(LoginChannelDeathTest, ContentionDoesNotTurnAPendingConnectIntoAnError) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(std::_Exit(CountFalseErrors()), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace kvorum::client
#endif
