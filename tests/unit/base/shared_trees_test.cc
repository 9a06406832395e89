// The operations of PersistentMap that depend on which nodes its copies share.

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <thread>

#include "server/base/background_free.h"
#include "server/base/persistent_map.h"

namespace kvorum {
namespace {

TEST(SharedTreesTest, MostOfALargeMapIsFreedInTheBackground) {
  constexpr int kEntries = 100'000;
  StartBackgroundFreeing();
  std::atomic<int> freed = 0;
  std::atomic<int> freed_here = 0;
  const auto count = [&, here = std::this_thread::get_id()](void*) {
    freed_here += std::this_thread::get_id() == here ? 1 : 0;
    ++freed;
  };
  PersistentMap<int, std::shared_ptr<void>> map;
  for (int i = 0; i < kEntries; ++i) {
    map.Insert(i, std::shared_ptr<void>(nullptr, count));
  }
  map = {};
  std::promise<void> drained;
  FreeInBackground([&drained] { drained.set_value(); });
  drained.get_future().wait();
  EXPECT_EQ(freed, kEntries);
  EXPECT_LT(freed_here, kEntries / 5);
}

}  // namespace
}  // namespace kvorum
