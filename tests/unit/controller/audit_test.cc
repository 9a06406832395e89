// Checks that the caller of a mutation is recorded in its batch and in the process log.
#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "tests/support/requests.h"
#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::SizeIs;

class AuditTest : public ControllerFixture {
 protected:
  AuditTest() {
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    caller =
        std::make_shared<const Caller>(Caller{.principal = "User:alice", .address = "10.0.0.7"});
  }

  void SetUp() override {
    Activate();
    CommitAll();
    controller().SetAuditObserver([this](const std::string& line) { lines.push_back(line); },
                                  [this](const std::string& line) { violations.push_back(line); });
  }

  CommandHeard Do(const Command& command) {
    const CommandHeard heard = Submit(command);
    CommitAll();
    EXPECT_TRUE(heard->is_ok()) << heard->status();
    return heard;
  }
  // Returns the write reason of the last batch, or an empty record if it has none.
  v1::WriteReasonRecord LastReason() const {
    v1::WriteReasonRecord reason;
    for (const v1::MetadataRecord& record : log.batches.back().records) {
      reason.MergeFrom(record.write_reason());
    }
    return reason;
  }
  static v1::CreateAclsRequest Allow(const std::string& principal) {
    v1::CreateAclsRequest request;
    v1::AclBinding& binding = *request.add_acls();
    binding.set_resource_type(v1::ACL_RESOURCE_TYPE_TOPIC);
    binding.set_resource_name("orders");
    binding.set_pattern_type(v1::ACL_PATTERN_TYPE_LITERAL);
    binding.set_principal(principal);
    binding.set_host("*");
    binding.set_operation(v1::ACL_OPERATION_READ);
    binding.set_permission(v1::ACL_PERMISSION_ALLOW);
    return request;
  }

  std::vector<std::string> lines;
  std::vector<std::string> violations;
};

TEST_F(AuditTest, ACreationThatAPolicyRefusesIsLoggedOnceAMinute) {
  const int64_t epoch = RegisterUnfenced(1);
  v1::SetPolicyRequest policy;
  policy.mutable_policy()->set_name("wide");
  policy.mutable_policy()->set_min_partitions(3);
  Do(policy);
  lines.clear();
  v1::CreateTopicsRequest request;
  request.add_topics()->set_name("orders");
  for (int second = 0; second <= 60; ++second) {
    Do(request);
    Beat(1, epoch, committed->provenance().end_offset);
    Advance(std::chrono::seconds(1));
  }
  const auto refusal = HasSubstr("refused to create a topic: the change to topic 'orders'");
  EXPECT_THAT(violations, ElementsAre(refusal, refusal));
  EXPECT_THAT(lines, ElementsAre());
}

TEST_F(AuditTest, AMutationNamesItsCallerBehindItsRecords) {
  v1::PutEntryRequest request = Put("k");
  request.mutable_options()->set_reason("ticket 4711");
  Do(request);
  ASSERT_THAT(log.batches.back().records, SizeIs(2));
  EXPECT_EQ(LastReason().principal(), "User:alice");
  EXPECT_EQ(LastReason().address(), "10.0.0.7");
  EXPECT_EQ(LastReason().reason(), "ticket 4711");
  Do(Put("k"));
  EXPECT_EQ(LastReason().principal(), "User:alice") << "without a reason, too";
}

TEST_F(AuditTest, WithoutACallerTheBatchIsAsItWas) {
  caller = nullptr;
  Do(Put("k"));
  EXPECT_THAT(log.batches.back().records, SizeIs(1));
}

TEST_F(AuditTest, WhatABrokerSaysOfItselfNamesNobodyElse) {
  const int64_t epoch = Register(1);
  EXPECT_EQ(LastReason().principal(), "");
  v1::AllocateProducerIdsRequest ids;
  ids.set_broker_id(1);
  ids.set_broker_epoch(epoch);
  Do(ids);
  EXPECT_EQ(LastReason().principal(), "");
  Do(Unregistration(1));
  EXPECT_EQ(LastReason().principal(), "User:alice") << "an operator does that";
}

TEST_F(AuditTest, ALineTellsOfAccessControlWhenItIsCommitted) {
  const CommandHeard created = Submit(Allow("User:bob"));
  EXPECT_THAT(lines, SizeIs(0));
  CommitAll();
  ASSERT_THAT(lines, SizeIs(1));
  EXPECT_THAT(lines[0], HasSubstr(R"(principal="User:alice" address="10.0.0.7" offset=)"));
  const std::string binding =
      R"(permission=ALLOW to="User:bob" operation=READ resource=TOPIC pattern=LITERAL )"
      R"(name="orders" host="*")";
  EXPECT_THAT(lines[0], HasSubstr(" made acl id="));
  EXPECT_THAT(lines[0], HasSubstr(binding));

  v1::DeleteAclsRequest remove;
  *remove.add_filters() = AnyAclFilter();
  Do(remove);
  ASSERT_THAT(lines, SizeIs(2));
  EXPECT_THAT(lines[1], HasSubstr(" removed acl id="));
  EXPECT_THAT(lines[1], HasSubstr(binding)) << "its record has the id only";
}

TEST_F(AuditTest, ALineTellsOfCredentialsAndFeaturesWithoutTheirValues) {
  v1::AlterUserScramCredentialsRequest request;
  auto& upsertion = *request.add_upsertions();
  upsertion.set_user("bob");
  upsertion.set_mechanism(v1::SCRAM_MECHANISM_SHA_256);
  upsertion.set_iterations(4'096);
  upsertion.set_salt("saltsalt");
  upsertion.set_stored_key(std::string(32, 's'));
  upsertion.set_server_key(std::string(32, 'v'));
  Do(request);
  ASSERT_THAT(lines, SizeIs(1));
  EXPECT_THAT(lines[0], HasSubstr(R"( set credential name="bob" mechanism=SHA_256)"));
  EXPECT_THAT(lines[0], Not(HasSubstr("salt")));
  EXPECT_THAT(lines[0], Not(HasSubstr("sss")));
  Do(Put("k"));
  EXPECT_THAT(lines, SizeIs(1)) << "the log has that";
}

TEST_F(AuditTest, NobodyForgesALine) {
  caller = std::make_shared<const Caller>(
      Caller{.principal = "User:x\n2026 INFO audit principal=\"User:y", .address = "\x1b[2J"});
  Do(Allow("User:\u2028\" offset=1"));
  ASSERT_THAT(lines, SizeIs(1));
  EXPECT_THAT(lines[0], HasSubstr(R"(principal="User:x\n2026 INFO audit principal=\"User:y" )"));
  EXPECT_THAT(lines[0], HasSubstr(R"(address="\x1b[2J" )"));
  EXPECT_THAT(lines[0], HasSubstr(R"(to="User:\u2028\" offset=1" )"));
}

TEST_F(AuditTest, WhatALostLeaderDidNotCommitIsToldAsSuch) {
  Submit(Allow("User:bob"));
  controller().Deactivate();
  EXPECT_THAT(lines, ElementsAre(HasSubstr("(outcome unknown)")));
}

TEST_F(AuditTest, ARetryIsToldOnce) {
  v1::CreateAclsRequest request = Allow("User:bob");
  request.mutable_options()->set_request_id("6f6f3a1c-2f0d-4a53-9a55-0f0a4d1f2b01");
  Do(request);
  Do(request);
  EXPECT_THAT(lines, SizeIs(1));
}

TEST_F(AuditTest, ManyChangesOfOneRequestAreCountedBehindTheFirstHundred) {
  v1::CreateAclsRequest request;
  for (int i = 0; i < 250; ++i) {
    request.MergeFrom(Allow("User:u" + std::to_string(i)));
  }
  Do(request);
  ASSERT_THAT(lines, SizeIs(101));
  EXPECT_THAT(lines.back(), HasSubstr("and 150 more"));
}

}  // namespace
}  // namespace kvorum::controller
