// The operations of PersistentMap that depend on which nodes its copies share.

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <set>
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

TEST(SharedTreesTest, NestedMapsShareTheLimitOfWhatIsFreedAtOnce) {
  constexpr int kMaps = 200;
  constexpr int kEntriesOfMap = 500;
  StartBackgroundFreeing();
  std::atomic<int> freed = 0;
  std::atomic<int> freed_here = 0;
  std::promise<void> all_freed;
  const auto count = [&, here = std::this_thread::get_id()](void*) {
    freed_here += std::this_thread::get_id() == here ? 1 : 0;
    if (++freed == kMaps * kEntriesOfMap) {
      all_freed.set_value();
    }
  };
  PersistentMap<int, PersistentMap<int, std::shared_ptr<void>>> maps;
  for (int i = 0; i < kMaps; ++i) {
    maps.Insert(i, {});
    for (int j = 0; j < kEntriesOfMap; ++j) {
      maps.FindMutable(i)->Insert(j, std::shared_ptr<void>(nullptr, count));
    }
  }
  maps = {};
  all_freed.get_future().wait();
  EXPECT_LE(freed_here, InlineFreeBudget::kNodes);
}

TEST(SharedTreesTest, AVisitOfChangesSkipsTheSharedEntries) {
  PersistentMap<int, int> before;
  for (int i = 0; i < 10'000; ++i) {
    before.Insert(2 * i, 0);
  }
  PersistentMap<int, int> after = before;
  *after.FindMutable(40) = 1;
  after.Insert(7'001, 1);
  after.Erase(19'000);
  std::set<int> changed;
  int visits = 0;
  after.VisitChangedSince(before, [&](const auto& entry) {
    ++visits;
    if (entry.value != 0) {
      changed.insert(entry.key);
    }
  });
  EXPECT_EQ(changed, (std::set<int>{40, 7'001}));
  EXPECT_LT(visits, 100);
}

}  // namespace
}  // namespace kvorum
