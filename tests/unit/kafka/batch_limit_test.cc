#include "server/commands/kafka/batch_limit.h"

#include "server/kafka/view/records.h"
#include "tests/unit/kafka/front_fixture.h"

namespace kvorum::kafka {
namespace {

using BatchLimitTest = FrontFixture;

TEST_F(BatchLimitTest, RefusesATopicThatBrokersCouldNotAppend) {
  for (int32_t id = 4; id <= 64; ++id) {
    Submit(AsKafkaBroker(Registration(id)));
  }
  const auto create = [this](int32_t partitions) {
    v1::CreateTopicsRequest request;
    request.add_topics()->set_name("wide");
    request.mutable_topics(0)->set_partition_count(partitions);
    request.mutable_topics(0)->set_replication_factor(64);
    Submit(request);
    Settle();
    return committed->topics().Find("wide") != nullptr;
  };
  EXPECT_FALSE(create(7'000));
  ASSERT_TRUE(create(5'000));
  BatchBuilder batch;
  for (const v1::MetadataRecord& record : log.batches.back().records) {
    AddKafkaRecord(record, batch);
  }
  EXPECT_LE(batch.size_bytes(), KafkaBatchBytes(*committed, log.batches.back().records));
  EXPECT_GT(batch.size_bytes() / 5 * 7, kMaxKafkaBatchBytes);
}

}  // namespace
}  // namespace kvorum::kafka
