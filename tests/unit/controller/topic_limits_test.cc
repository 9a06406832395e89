// The cluster-wide limits on topics and partitions.

#include <map>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

using testing::ElementsAre;

class TopicLimitsTest : public ControllerFixture {
 protected:
  TopicLimitsTest() {
    config.limits.max_topics = 3;
    config.limits.max_partitions = 10;
    Activate();
    RegisterUnfenced(1);
  }

  // Each returns the error reason of every item, which is empty for success.
  std::vector<std::string> Create(const std::map<std::string, int>& partitions) {
    v1::CreateTopicsRequest request;
    for (const auto& [name, count] : partitions) {
      v1::NewTopic& topic = *request.add_topics();
      topic.set_name(name);
      topic.set_partition_count(count);
    }
    return ReasonsOf<v1::CreateTopicsResponse>(request);
  }
  std::vector<std::string> Grow(const std::map<std::string, int>& partitions) {
    v1::CreatePartitionsRequest request;
    for (const auto& [name, count] : partitions) {
      auto& topic = *request.add_topics();
      topic.set_name(name);
      topic.set_new_partition_count(count);
    }
    return ReasonsOf<v1::CreatePartitionsResponse>(request);
  }

 private:
  template <typename Response>
  std::vector<std::string> ReasonsOf(const Command& command) {
    const CommandHeard heard = Submit(command);
    CommitAll();
    std::vector<std::string> reasons;
    for (const auto& result : std::get<Response>(heard->reply->value()).results()) {
      reasons.push_back(result.status().reason());
    }
    return reasons;
  }
};

TEST_F(TopicLimitsTest, TopicsBeyondTheLimitAreRefused) {
  EXPECT_THAT(Create({{"a", 1}, {"b", 1}}), ElementsAre("", ""));
  EXPECT_THAT(Create({{"c", 1}, {"d", 1}}), ElementsAre("", "LIMIT_EXCEEDED"));
  EXPECT_THAT(Create({{"a", 1}}), ElementsAre("TOPIC_ALREADY_EXISTS"));
  EXPECT_EQ(committed->topics().by_id.size(), 3U);
}

TEST_F(TopicLimitsTest, PartitionsBeyondTheLimitAreRefused) {
  EXPECT_THAT(Create({{"a", 6}, {"b", 5}, {"c", 1}}), ElementsAre("", "LIMIT_EXCEEDED", ""));
  EXPECT_THAT(Grow({{"a", 9}, {"c", 2}}), ElementsAre("", "LIMIT_EXCEEDED"));
  EXPECT_EQ(committed->topics().partition_count, 10U);
}

TEST_F(TopicLimitsTest, AControllerWithLowerLimitsKeepsTheExistingTopics) {
  Create({{"a", 5}, {"b", 5}});
  controller().Deactivate();
  config.limits.max_topics = 1;
  config.limits.max_partitions = 1;
  ActiveController successor(config, kGeneration, log, Random(2));
  successor.Activate(now, kEpoch, committed);
  v1::DeleteTopicsRequest request;
  request.add_topics()->set_name("a");
  successor.HandleCommand(now, request, {}, [](const auto&) {});
  EXPECT_EQ(successor.latest()->topics().partition_count, 5U);
  successor.Deactivate();
}

}  // namespace
}  // namespace kvorum::controller
