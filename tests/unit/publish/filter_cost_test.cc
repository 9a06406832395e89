// The cost of a filter is proportional to the data that it matches, in snapshots and in commits.

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "google/protobuf/text_format.h"
#include "server/metadata/image_writer.h"
#include "server/publish/filter_index.h"
#include "server/publish/filtered_image_cursor.h"
#include "tests/unit/publish/fakes.h"

namespace kvorum::publish {
namespace {

using testing::ElementsAre;
using FilterPtr = std::shared_ptr<const SubscriptionFilter>;

constexpr int kCount = 300;

Uuid TopicId(int number) { return *Uuid::FromBytes(fmt::format("{:x<16}", kCount - number)); }

FilterPtr Filter(const std::string& text) {
  v1::SubscribeRequest request;
  request.set_broker_id(9);
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, request.mutable_filter()));
  return SubscriptionFilter::Parse(request).value();
}

// One commit of kCount topics, each with a config, two partitions and two entries. Broker 9 hosts
// one partition of topic 7.
class FilterCostTest : public testing::Test {
 protected:
  FilterCostTest() {
    for (int i = 0; i < kCount; ++i) {
      AddTopic(i);
      for (const char* name_space : {"a", "a.b"}) {
        records.push_back(PutRecord(fmt::format("k{}", i), "v", Offset(1)));
        records.back().mutable_entry()->set_namespace_(name_space);
      }
    }
    v1::ConfigRecord& config = *records.emplace_back().mutable_config();
    config.set_resource_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
    config.set_name("log.retention.ms");
    history.AddRecords(records);
  }

  void AddTopic(int number) {
    const std::string name = fmt::format("t{}", number);
    v1::TopicRecord& topic = *records.emplace_back().mutable_topic();
    topic.set_topic_id(TopicId(number).ToBytes());
    topic.set_name(name);
    for (int32_t index = 0; index < 2; ++index) {
      v1::PartitionRecord& partition = *records.emplace_back().mutable_partition();
      partition.set_topic_id(TopicId(number).ToBytes());
      partition.set_partition_index(index);
      partition.set_leader(number == 7 && index == 1 ? 9 : 1);
      partition.add_replicas(partition.leader());
      partition.add_isr(partition.leader());
    }
    v1::ConfigRecord& config = *records.emplace_back().mutable_config();
    config.set_resource_type(v1::CONFIG_RESOURCE_TYPE_TOPIC);
    config.set_resource_name(name);
    config.set_name("retention.ms");
  }

  // Returns the matching records by testing every record of the image.
  std::multiset<std::string> Expected(const SubscriptionFilter& filter) const {
    const MetadataImage& image = *history.image();
    std::multiset<std::string> expected;
    ImageCursor cursor(history.image(), Audience::kSubscribers);
    for (v1::MetadataRecord record; cursor.Next(record); record.Clear()) {
      const auto id = TopicOf(record);
      const auto name = ConfiguredTopicOf(record);
      if (filter.WantsRecord(record) &&
          (!id.has_value() || filter.HasInScope(image, image.topics().Find(*id))) &&
          (!name.has_value() || filter.HasInScope(image, image.topics().Find(*name))) &&
          (!record.has_partition() || filter.Hosts(ToPartition(record.partition()).replicas))) {
        expected.insert(record.ShortDebugString());
      }
    }
    return expected;
  }

  std::vector<v1::MetadataRecord> records;
  CommittedHistory history;
};

TEST_F(FilterCostTest, ASnapshotExaminesLittleMoreThanItSends) {
  const std::string by_id = fmt::format("topic_ids: '{}' ", TopicId(7).ToString());
  const std::map<std::string, size_t> sizes = {
      {"kinds: 'feature_level'", 0},
      {"kinds: 'entry' entries {namespace: 'a' prefix: 'k7' exact: true}", 1},
      {"kinds: 'entry' entries {namespace: 'a' prefix: 'none'}", 0},
      {"kinds: 'entry' entries {namespace: 'a' prefix: 'k7'} entries {namespace: 'a' prefix: "
       "'k77'} "
       "entries {namespace: 'a' prefix: 'k7' exact: true} entries {namespace: 'a.b' prefix: 'k99'}",
       12},
      {"kinds: 'topic' topic_names: 't7' topic_names: 'absent'", 1},
      {"kinds: 'partition' topic_prefixes: 't7' topic_names: 't77' " + by_id, 22},
      {"kinds: 'config' topic_names: 't8' " + by_id, 3},
      {"kinds: ['topic', 'partition', 'config'] hosted_by_broker: true", 4},
      {"kinds: 'partition' topic_prefixes: 't7' hosted_by_broker: true", 1},
      {"kinds: 'topic'", kCount},
  };
  for (const auto& [text, size] : sizes) {
    const FilterPtr filter = Filter(text);
    FilteredImageCursor cursor(history.image(), filter);
    std::multiset<std::string> sent;
    for (v1::MetadataRecord record; cursor.Next(record);) {
      sent.insert(record.ShortDebugString());
    }
    EXPECT_EQ(sent.size(), size) << text;
    EXPECT_EQ(sent, Expected(*filter)) << text;
    EXPECT_LE(cursor.examined(), 2 * size) << text;
  }
}

TEST_F(FilterCostTest, ACommitReachesOnlyTheFiltersThatItMatches) {
  FilterIndex index;
  std::deque<FilterPtr> filters;
  const auto add = [&](const std::string& text) {
    index.Add(*filters.emplace_back(Filter(text)));
    return filters.back()->id();
  };
  for (int i = 0; i < 100; ++i) {
    add(fmt::format("kinds: 'entry' entries {{namespace: 'b' prefix: 'k{}'}}", i));
    add(fmt::format("kinds: 'partition' topic_names: 'other{}'", i));
  }
  add("kinds: 'broker'");
  const uint64_t key = add("kinds: 'entry' entries {namespace: 'a' prefix: 'k1' exact: true}");
  const uint64_t prefix = add("kinds: 'entry' entries {namespace: 'a.b' prefix: 'k7'}");
  const uint64_t topic =
      add(fmt::format("kinds: 'topic' topic_names: 't0' topic_ids: '{}'", TopicId(0).ToString()));
  const uint64_t all = add("kinds: 'entry'");

  const TouchedTopics touched(records, *MetadataImage::Empty(), *history.image());
  std::map<uint64_t, Candidates> matches = index.Match(records, touched);
  EXPECT_EQ(matches.size(), 4U);
  EXPECT_THAT(matches[key].indexes, ElementsAre(10));
  EXPECT_EQ(matches[prefix].indexes.size(), 11U);
  EXPECT_THAT(matches[topic].indexes, ElementsAre(0, 1, 2, 3));
  EXPECT_FALSE(matches[key].is_all || matches[prefix].is_all || matches[topic].is_all);
  EXPECT_TRUE(matches[all].is_all);

  for (const FilterPtr& filter : filters) {
    index.Remove(*filter);
  }
  EXPECT_TRUE(index.Match(records, touched).empty());
}

}  // namespace
}  // namespace kvorum::publish
