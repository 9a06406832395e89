#include "server/admin/inventory.h"

#include <gmock/gmock.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>
#include <gtest/gtest.h>

#include <array>
#include <string>
#include <vector>

#include "server/admin/list_page.h"

namespace kvorum {
namespace {

using ::google::protobuf::Struct;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

using InventoryMethod = Inventory::Result (Inventory::*)(std::string_view) const;

Struct Parse(const JsonObject& json) {
  Struct parsed;
  EXPECT_TRUE(google::protobuf::util::JsonStringToMessage(json.ToString(), &parsed).ok());
  return parsed;
}

// Follows the cursors of a list. Returns one string per page, with the field `key` of each row.
std::vector<std::string> Pages(const Inventory& inventory, InventoryMethod query,
                               const std::string& prefix, const std::string& list,
                               const std::string& key) {
  std::vector<std::string> pages;
  std::string from;
  do {
    std::string parameters = prefix;
    parameters += "from=" + from;
    Struct page = Parse((inventory.*query)(parameters).value());
    std::string& text = pages.emplace_back();
    for (const auto& row : page.fields().at(list).list_value().values()) {
      const auto& value = row.struct_value().fields().at(key);
      text += text.empty() ? "" : " ";
      text += value.has_string_value() ? value.string_value()
                                       : std::to_string(static_cast<int>(value.number_value()));
    }
    from = (*page.mutable_fields())["next"].string_value();
  } while (!from.empty() && pages.size() < 20);
  return pages;
}

TEST(ListPageTest, ARankedPageKeepsTheHighestScoresInOrder) {
  ListPage page({.page_size = 2}, /*is_ranked=*/true);
  int index = 0;
  for (const double score : {1, 5, 9, 5, 7, 2}) {
    ++index;
    EXPECT_TRUE(page.Offer(
        /*matches=*/score != 9, [&] { return JsonObject().Number("n", index); },
        [] { return std::string(); }, score));
  }
  EXPECT_EQ(page.ToJson("rows").ToString(), R"({"rows":[{"n":5},{"n":2}],"isCut":true})");
}

class InventoryTest : public ::testing::Test {
 protected:
  InventoryTest() {
    for (const int id : {1, 2, 3}) {
      v1::RegisterBrokerRecord broker;
      broker.set_broker_id(id);
      broker.set_incarnation_id(std::string(Uuid::kBytes, static_cast<char>(id)));
      broker.set_rack(id == 2 ? "West" : "east");
      broker.set_name(std::array{"", "zeta", "alpha"}.at(static_cast<size_t>(id) - 1));
      broker.add_endpoints()->set_host("host-" + std::to_string(id));
      brokers_.Replay(broker, Offset(id));
    }
    AddTopic("a-orders", "..");
    AddTopic("b", "r..r.....r");
    AddTopic("c", ".o");
    AddTopic("d", ".");
    AddTopic("e", ".r");
    AddTopic("f-Orders", ".");
    MetadataImage::Images images = MetadataImage::Empty()->images();
    std::get<SharedImage<TopicsImage>>(images) = std::make_shared<TopicsImage>(topics_);
    std::get<SharedImage<BrokersImage>>(images) = std::make_shared<BrokersImage>(brokers_);
    image_ = std::make_unique<MetadataImage>(Provenance(), images);
  }

  // Adds one partition per character: '.' is healthy, 'o' is offline and 'r' is moving to broker 3.
  void AddTopic(const std::string& name, const std::string& partitions) {
    v1::TopicRecord topic;
    topic.set_name(name);
    topic.set_topic_id(std::string(Uuid::kBytes, name.front()));
    topics_.Replay(topic, Offset(0));
    int index = 0;
    for (const char kind : partitions) {
      Partition partition;
      partition.replicas = {BrokerId(1), BrokerId(2)};
      partition.isr = partition.replicas;
      partition.leader = kind == 'o' ? kNoLeader : BrokerId(1);
      if (kind == 'r') {
        partition.replicas.push_back(BrokerId(3));
        partition.adding = {BrokerId(3)};
      }
      topics_.Replay(partition.ToRecord(topics_.Find(name)->id, index++), Offset(0));
    }
  }

  Inventory With(InventoryLimits limits, InventoryAccess access = InventoryAccess::kFull) const {
    return {*image_, overview_, shards::NodeReports(), access, limits};
  }

  std::vector<std::string> TopicPages(InventoryLimits limits, const std::string& prefix) const {
    return Pages(With(limits), &Inventory::ListTopics, prefix, "topics", "name");
  }

  v1::GetOverviewResponse& overview() { return overview_; }

 private:
  v1::GetOverviewResponse overview_;
  TopicsImage topics_;
  BrokersImage brokers_;
  std::unique_ptr<MetadataImage> image_;
};

TEST_F(InventoryTest, PagesAndFiltersTopics) {
  EXPECT_THAT(TopicPages({.page_size = 3}, ""), ElementsAre("a-orders b c", "d e f-Orders"));
  EXPECT_THAT(TopicPages({}, "search=%2dORD&"), ElementsAre("a-orders f-Orders"));
  EXPECT_THAT(TopicPages({.page_size = 1}, "filter=offline&"), ElementsAre("c"));
  EXPECT_THAT(TopicPages({}, "broker=3&"), ElementsAre("b e"));
  EXPECT_THAT(TopicPages({}, "broker=3&search=e&"), ElementsAre("e"));
}

TEST_F(InventoryTest, StopsAtTheWorkLimitAndContinuesFromThere) {
  EXPECT_THAT(TopicPages({.max_examined = 2}, "search=orders&"),
              ElementsAre("a-orders", "", "f-Orders"));
  EXPECT_THAT(Pages(With({.max_examined = 4}), &Inventory::DescribeTopic,
                    "name=b&filter=reassigning&", "partitions", "partitionIndex"),
              ElementsAre("0 3", "", "9"));
}

TEST_F(InventoryTest, PagesReassignmentsAcrossTopics) {
  EXPECT_THAT(Pages(With({.page_size = 2}), &Inventory::ListReassignments, "", "partitions",
                    "partitionIndex"),
              ElementsAre("0 3", "9 1"));
}

TEST_F(InventoryTest, PagesAndSearchesBrokers) {
  const auto pages = [&](const std::string& prefix) {
    return Pages(With({.page_size = 2}), &Inventory::ListBrokers, prefix, "brokers", "brokerId");
  };
  EXPECT_THAT(pages(""), ElementsAre("1 2", "3"));
  EXPECT_THAT(pages("search=west&"), ElementsAre("2"));
  EXPECT_THAT(pages("search=host-3&"), ElementsAre("3"));
}

TEST_F(InventoryTest, SortsBrokersOnlyByNamesThatItMayShow) {
  const auto sorted = [](const Inventory& inventory) {
    return Pages(inventory, &Inventory::ListBrokers, "sort=name&", "brokers", "brokerId");
  };
  EXPECT_THAT(sorted(With({})), ElementsAre("3 2 1"));
  EXPECT_THAT(sorted(With({.page_size = 1})), ElementsAre("3"));
  EXPECT_THAT(sorted(With({}, InventoryAccess::kRestricted)), ElementsAre("1 2 3"));
}

TEST_F(InventoryTest, SortsTopicsAndSearchesTheirWholeLabels) {
  EXPECT_THAT(TopicPages({.page_size = 3}, "sort=partitions&"), ElementsAre("b a-orders c"));
  EXPECT_THAT(TopicPages({}, "sort=partitions&filter=reassigning&"), ElementsAre("b e"));
  EXPECT_THAT(TopicPages({}, "search=Offline&"), ElementsAre("c"));
  EXPECT_THAT(TopicPages({}, "search=healthy&"), ElementsAre("a-orders d f-Orders"));
  EXPECT_THAT(TopicPages({}, "search=health&"), ElementsAre(""));
}

TEST_F(InventoryTest, SortsAndSearchesBrokersByTheFindingsOfTheLeader) {
  overview().set_end_offset(100);
  for (const auto& [id, applied] : {std::pair{1, 100}, std::pair{3, 60}}) {
    v1::GetOverviewResponse::Broker& report = *overview().add_brokers();
    report.set_broker_id(id);
    report.set_applied_offset(applied);
  }
  overview().mutable_brokers(1)->set_last_rejection("unknown record");
  overview().mutable_quorum()->mutable_data_plane()->add_stalled_brokers(3);
  const auto pages = [&](const std::string& prefix) {
    return Pages(With({}), &Inventory::ListBrokers, prefix, "brokers", "brokerId");
  };
  EXPECT_THAT(pages("sort=lag&"), ElementsAre("3 1 2"));
  EXPECT_THAT(pages("sort=replicas&"), ElementsAre("1 2 3"));
  EXPECT_THAT(pages("sort=out-of-sync&"), ElementsAre("3 1 2"));
  EXPECT_THAT(pages("search=stalled&"), ElementsAre("3"));
  EXPECT_THAT(pages("search=record&"), ElementsAre("3"));
}

TEST_F(InventoryTest, ReturnsAnEmptyPagePastTheLastPartition) {
  EXPECT_THAT(With({}).DescribeTopic("name=b&from=2147483647")->ToString(),
              HasSubstr(R"("partitions":[])"));
}

TEST_F(InventoryTest, RejectsBadParameters) {
  const Inventory inventory = With({});
  for (const char* query : {"search=%", "search=%4", "search=%zz", "search=%-1", "filter=x",
                            "broker=-1", "broker=1x", "broker=2147483648", "x=1", "from&from"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(inventory.ListTopics(query).status())) << query;
  }
  for (const char* query : {"from=x", "from=:1", "from=00000000-0000-0000-0000-000000000000"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(inventory.ListReassignments(query).status())) << query;
  }
  EXPECT_TRUE(absl::IsInvalidArgument(inventory.DescribeTopic("").status()));
  EXPECT_TRUE(absl::IsInvalidArgument(inventory.DescribeBroker("").status()));
  EXPECT_TRUE(absl::IsNotFound(inventory.DescribeTopic("name=z").status()));
  EXPECT_TRUE(absl::IsNotFound(inventory.DescribeBroker("id=4").status()));
}

TEST_F(InventoryTest, RestrictedAccessRevealsNoTopicsOrRacks) {
  const Inventory inventory = With({}, InventoryAccess::kRestricted);
  EXPECT_FALSE(inventory.ListTopics("").ok());
  EXPECT_FALSE(inventory.ListReassignments("").ok());
  EXPECT_EQ(inventory.DescribeTopic("name=b").status(), inventory.DescribeTopic("name=z").status());
  EXPECT_THAT(inventory.DescribeBroker("id=2")->ToString(), Not(HasSubstr("West")));
  EXPECT_THAT(inventory.DescribeBroker("id=2")->ToString(), Not(HasSubstr("endpoints")));
  EXPECT_THAT(inventory.ListBrokers("search=west")->ToString(), HasSubstr(R"("brokers":[])"));
}

TEST_F(InventoryTest, ShowingOwnersRevealsNoReplicatedTopicsOrRacks) {
  const Inventory inventory = With({.max_examined = 1}, InventoryAccess::kOwners);
  EXPECT_EQ(inventory.ListTopics("")->ToString(), R"({"topics":[]})");
  EXPECT_FALSE(inventory.ListReassignments("").ok());
  EXPECT_EQ(inventory.DescribeTopic("name=b").status(), inventory.DescribeTopic("name=z").status());
  EXPECT_THAT(inventory.DescribeBroker("id=2")->ToString(), Not(HasSubstr("West")));
  EXPECT_THAT(inventory.DescribeBroker("id=2")->ToString(), Not(HasSubstr("endpoints")));
}

TEST(JsonObjectTest, EscapesStrings) {
  const Struct parsed = Parse(JsonObject().String("text", "\"\\\n\x01é\xff"));
  EXPECT_EQ(parsed.fields().at("text").string_value(), "\"\\\n\x01é?");
}

}  // namespace
}  // namespace kvorum
