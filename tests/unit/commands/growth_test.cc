#include <gtest/gtest.h>

#include "server/commands/commands.h"
#include "tests/support/requests.h"

namespace kvorum {
namespace {

class GrowthTest : public testing::Test {
 protected:
  template <typename Request>
  bool Grows(const Request& request) {
    return MayGrow(request, *image_);
  }
  std::shared_ptr<const MetadataImage> image_ = MetadataImage::Empty();
};

TEST_F(GrowthTest, WhatAddsGrows) {
  EXPECT_TRUE(Grows(v1::PutEntryRequest()));
  EXPECT_TRUE(Grows(v1::CreateTopicsRequest()));
  EXPECT_TRUE(Grows(v1::CreatePartitionsRequest()));
  EXPECT_TRUE(Grows(v1::CreateAclsRequest()));
  EXPECT_TRUE(Grows(SetTopicConfig("t", "retention.ms", "1")));
  v1::AlterClientQuotasRequest quotas;
  quotas.add_entities()->add_operations()->set_value(1);
  EXPECT_TRUE(Grows(quotas));
  v1::AlterUserScramCredentialsRequest credentials;
  credentials.add_upsertions();
  EXPECT_TRUE(Grows(credentials));
  v1::AlterPartitionReassignmentsRequest moves;
  moves.add_partitions()->add_replicas(1);
  EXPECT_TRUE(Grows(moves));
}

TEST_F(GrowthTest, WhatRemovesOrKeepsTheClusterRunningDoesNot) {
  EXPECT_FALSE(Grows(v1::DeleteEntryRequest()));
  EXPECT_FALSE(Grows(v1::DeleteTopicsRequest()));
  EXPECT_FALSE(Grows(v1::DeleteAclsRequest()));
  EXPECT_FALSE(Grows(v1::RegisterBrokerRequest()));
  EXPECT_FALSE(Grows(v1::AlterPartitionRequest()));
  EXPECT_FALSE(Grows(v1::DrainBrokerRequest()));
  EXPECT_FALSE(Grows(v1::ElectLeadersRequest()));
  EXPECT_FALSE(Grows(v1::AllocateProducerIdsRequest()));
  v1::AlterConfigsRequest configs;
  configs.add_resources()->add_operations()->set_operation(v1::CONFIG_OPERATION_DELETE);
  EXPECT_FALSE(Grows(configs));
  v1::AlterClientQuotasRequest quotas;
  quotas.add_entities()->add_operations()->set_key("producer_byte_rate");
  EXPECT_FALSE(Grows(quotas));
  v1::AlterUserScramCredentialsRequest credentials;
  credentials.add_deletions();
  EXPECT_FALSE(Grows(credentials));
  v1::AlterPartitionReassignmentsRequest moves;
  moves.add_partitions()->set_cancel(true);
  EXPECT_FALSE(Grows(moves));
}

TEST_F(GrowthTest, ATransactionGrowsWithAnyOfItsOperations) {
  v1::CommitRequest commit;
  commit.add_operations()->mutable_delete_entry();
  EXPECT_FALSE(Grows(commit));
  commit.add_operations()->mutable_create_topics();
  EXPECT_TRUE(Grows(commit));
}

}  // namespace
}  // namespace kvorum
