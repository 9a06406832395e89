// Checks that any input from clients or the log is either rejected or parsed correctly.

#include <gtest/gtest.h>

#include "tests/fuzz/config_value.h"
#include "tests/fuzz/page_token.h"
#include "tests/fuzz/records.h"

namespace kvorum::fuzz {
namespace {

TEST(MetadataSoundnessTest, PageTokens) {
  const std::string token = Page::Open({}, "list")->Continue("orders/7").next_page_token();
  EXPECT_EQ(FirstFault(PageTokenFault, token), "");
}

TEST(MetadataSoundnessTest, ConfigValues) {
  for (const char* good : {" +1024", "delete, compact", "TRUE", "0.5", "1:101,2:102"}) {
    EXPECT_EQ(FirstFault(ConfigValueFault, good), "") << good;
  }
}

TEST(MetadataSoundnessTest, Records) {
  std::vector<v1::MetadataRecord> records(4);
  records[0].mutable_entry()->set_key("k");
  records[0].mutable_entry()->mutable_owner()->set_broker_id(1);
  records[1].mutable_partition()->add_isr(1);
  records[1].mutable_partition()->set_topic_id(std::string(16, 't'));
  records[2].mutable_partition()->set_leader(2);
  records[3].mutable_write_reason()->set_reason("why");
  EXPECT_EQ(FirstFault(RecordsFault, EncodeRecords(records)), "");
}

}  // namespace
}  // namespace kvorum::fuzz
