#include "client/cli/commands/owner_table.h"

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <sstream>

namespace kvorum::client::cli {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;

std::string PrintedTopic(const std::string& text) {
  v1::GetTopicResponse topic;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &topic));
  std::ostringstream out;
  OwnerTable(topic).Print(out);
  PrintPlacement(topic.placement(), out);
  return out.str();
}

TEST(OwnerTableTest, HasColumnsForLoadsAndStandbysOnlyIfThereAreAny) {
  EXPECT_THAT(PrintedTopic("partitions { owner { load: 0 } }"), HasSubstr("NEXT-OWNER\n"));
  EXPECT_THAT(PrintedTopic(R"(partitions { owner { load: 2.5 standby_name: "b" } }
                              placement { has_standbys: true })"),
              ContainsRegex("LOAD  STANDBY\n.* 2.5/s  b \\(preparing\\)\n"));
}

TEST(OwnerTableTest, DrawsTheUseOfEachNodeAndEscapesNames) {
  const std::string printed = PrintedTopic(R"(placement {
      levels_by_load: true node_count: 5
      nodes { name: "a" load: 300 use: 2 }
      nodes { name: "b\n" load: 75 use: 0.5 }
      nodes { name: "c" use: nan }
      hottest { partition_index: 7 load: 250 node_name: "a" }
      moves { partition_index: 3 to_name: "a" cause: "load" } })");
  EXPECT_THAT(printed, HasSubstr("300/s  200% ####################\nb\\x0a "));
  EXPECT_THAT(printed, HasSubstr("75/s   50% #####\n"));
  EXPECT_THAT(printed, HasSubstr("%\nand 2 more\n"));
  EXPECT_THAT(printed, HasSubstr("7  250/s  a\n"));
  EXPECT_THAT(printed, ContainsRegex("3  - +a +load\n"));
}

}  // namespace
}  // namespace kvorum::client::cli
