#include "server/admin/overview_maker.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>

namespace kvorum {
namespace {

TEST(OverviewMakerTest, MakesOneForAllWhoAskMeanwhile) {
  std::promise<void> begun;
  std::promise<void> release;
  std::atomic<int> made = 0;
  OverviewMaker maker([&] {
    if (++made == 1) {
      begun.set_value();
      release.get_future().wait();
    }
    v1::GetOverviewResponse overview;
    overview.set_asked_node_id(made);
    return overview;
  });
  std::promise<int> first;
  std::promise<int> second;
  const auto tell = [](std::promise<int>& told) {
    return [&told](const absl::StatusOr<v1::GetOverviewResponse>& overview) {
      told.set_value(overview.ok() ? overview->asked_node_id() : -1);
    };
  };
  maker.Ask(tell(first));
  begun.get_future().wait();
  maker.Ask(tell(second));
  release.set_value();
  EXPECT_EQ(first.get_future().get(), 1);
  EXPECT_EQ(second.get_future().get(), 1);
  EXPECT_EQ(made, 1);
}

TEST(OverviewMakerTest, MakesNoneWhileNobodyAsks) {
  std::atomic<int> made = 0;
  {
    const OverviewMaker maker([&] {
      ++made;
      return v1::GetOverviewResponse();
    });
  }
  EXPECT_EQ(made, 0);
}

TEST(OverviewMakerTest, RefusesOnceItIsStopped) {
  OverviewMaker maker([] { return v1::GetOverviewResponse(); });
  EXPECT_TRUE(maker.Get().ok());
  maker.Stop();
  EXPECT_TRUE(absl::IsUnavailable(maker.Get().status()));
}

}  // namespace
}  // namespace kvorum
