#include "server/publish/shared_messages.h"

#include <gtest/gtest.h>

namespace kvorum::publish {
namespace {

OffsetAndEpoch Below(int64_t offset) { return {Offset(offset), Epoch(1)}; }

PlainPlace PlaceAt(int64_t offset, int ticks) {
  PlainPlace place{Below(offset), {}};
  for (int i = 0; i < ticks; ++i) {
    place.bookmark.OnTick();
  }
  return place;
}

TEST(SharedMessagesTest, AreForWhoStandsWhereTheyBegin) {
  SharedMessages messages;
  messages.Add(PlaceAt(5, 0), Below(7), {});
  ASSERT_NE(messages.Find(PlaceAt(5, 0)), nullptr);
  EXPECT_EQ(messages.Find(PlaceAt(5, 0))->to, Below(7));
  EXPECT_EQ(messages.Find(PlaceAt(6, 0)), nullptr);
  EXPECT_EQ(messages.Find(PlaceAt(5, 1)), nullptr) << "it has no bookmark, and one is due";
  messages.Clear();
  EXPECT_EQ(messages.Find(PlaceAt(5, 0)), nullptr);
}

TEST(SharedMessagesTest, ABookmarkAloneIsForWhomItIsOverdue) {
  SharedMessages messages;
  messages.Add(PlaceAt(5, 2), Below(5), {});
  EXPECT_EQ(messages.Find(PlaceAt(5, 0)), nullptr);
  EXPECT_EQ(messages.Find(PlaceAt(5, 1)), nullptr) << "it may still ride with a commit";
  EXPECT_NE(messages.Find(PlaceAt(5, 2)), nullptr);
  EXPECT_NE(messages.Find(PlaceAt(5, 3)), nullptr);
}

TEST(SharedMessagesTest, AreFewSoThatLookingIsCheap) {
  SharedMessages messages;
  for (int i = 0; i < 100; ++i) {
    messages.Add(PlaceAt(i, 0), Below(i + 1), {});
  }
  EXPECT_NE(messages.Find(PlaceAt(0, 0)), nullptr);
  EXPECT_EQ(messages.Find(PlaceAt(99, 0)), nullptr);
}

}  // namespace
}  // namespace kvorum::publish
