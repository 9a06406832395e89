// Refused broker processes, metadata rule B15.
#include "server/controller/broker_refusals.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvorum::controller {
namespace {

TEST(BrokerRefusalsTest, ADuplicateIsReportedOnlyAfterASessionAndRefusalsExpire) {
  const auto at = [](int second) { return TimePoint() + std::chrono::seconds(second); };
  BrokerRefusals refusals(std::chrono::seconds(9));
  refusals.Note(at(0), BrokerId(2), "too old", /*is_duplicate=*/false);
  for (const int second : {0, 9}) {
    refusals.Note(at(second), BrokerId(1), "twin", /*is_duplicate=*/true);
    EXPECT_TRUE(refusals.HasDuplicate(at(second), BrokerId(1)));
    EXPECT_THAT(refusals.Reasons(at(second)), ::testing::ElementsAre(::testing::Key(BrokerId(2))));
  }
  refusals.Note(at(10), BrokerId(1), "twin", /*is_duplicate=*/true);
  EXPECT_THAT(refusals.Reasons(at(10)), ::testing::ElementsAre(::testing::Key(BrokerId(1))));
  EXPECT_FALSE(refusals.HasDuplicate(at(20), BrokerId(1)));
  EXPECT_TRUE(refusals.Reasons(at(20)).empty());
}

}  // namespace
}  // namespace kvorum::controller
