#include <gmock/gmock.h>

#include "tests/unit/kafka/front_fixture.h"

namespace kvorum::kafka {
namespace {

using MovedClusterTest = FrontFixture;

TEST_F(MovedClusterTest, ABrokerWithALaterEpochIsReported) {
  Fetch(1);
  Fetch(2, Epoch(kEpoch.value() + 1));
  Pass(std::chrono::seconds(2));
  EXPECT_THAT(around.refused, ::testing::ElementsAre(::testing::Pair(
                                  2, ::testing::HasSubstr("ahead of this cluster's"))));
}

TEST_F(MovedClusterTest, ANewTopicReportsTheDefaultsOfTheControllersFile) {
  static_configs = {{"log.retention.ms", "123456789"}};
  StartFront(&around);
  CreateTopicsRequest request;
  request.validate_only = true;
  request.topics.push_back({.name = "t", .partition_count = 1, .replication_factor = 1});
  Ask(kClient, request);
  EXPECT_THAT(around.last_sent, ::testing::HasSubstr("retention.ms\n123456789"));
}

}  // namespace
}  // namespace kvorum::kafka
