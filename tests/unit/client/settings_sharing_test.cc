// The cache changes its settings in place once no snapshot refers to them.

#include <gtest/gtest.h>

#include <atomic>
#include <thread>

#include "client/cached_settings.h"

namespace kvorum::client {
namespace {

// ThreadSanitizer checks that the change is ordered after the other thread's read.
TEST(SettingsSharingTest, AChangeReusesSettingsThatAnotherThreadHasReleased) {
  SettingsState state;
  const CachedSettings* original = state.Share().get();
  std::atomic<bool> is_released = false;  // relaxed, so that it adds no ordering
  std::jthread reader([&, snapshot = state.Share()]() mutable {
    EXPECT_TRUE(snapshot->configs.empty());
    snapshot.reset();
    is_released.store(true, std::memory_order_relaxed);
  });
  while (!is_released.load(std::memory_order_relaxed)) {
    std::this_thread::yield();
  }
  v1::MetadataRecord record;
  record.mutable_config()->set_name("retention.ms");
  ASSERT_EQ(state.Apply(record), std::nullopt);
  reader.join();
  EXPECT_EQ(state.Share().get(), original);
  EXPECT_EQ(original->configs.size(), 1U);
}

}  // namespace
}  // namespace kvorum::client
