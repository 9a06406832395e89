// A caller must not learn a hidden name from an error, or delete indirectly (metadata rules A5, K7
// and K8).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/support/access.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class IndirectAccessTest : public ::testing::Test {
 protected:
  IndirectAccessTest() {
    world_.Apply(BootstrapRecords(kMaxMetadataLevel));
    world_.AddBrokers({1, 2});
    for (const char* user : {"alice", "broker-1"}) {
      Grant(AllowUser(user, v1::ACL_OPERATION_WRITE, v1::ACL_RESOURCE_TYPE_ENTRY, "a/*"));
    }
  }
  void Grant(const v1::AclBinding& binding) { ASSERT_TRUE(world_.Run(CreateAcls({binding})).ok()); }
  std::string OpenAs(const std::string& principal) {
    CommandContext context = world_.context();
    context.principal = principal;
    v1::OpenSessionRequest request;
    request.mutable_ttl()->set_seconds(60);
    const auto result = Execute(context, request).value();
    world_.Apply(result.records);
    return result.response.session_id();
  }
  static v1::PutEntryRequest PutIn(const std::string& session) {
    v1::PutEntryRequest request;
    request.set_namespace_("a");
    request.set_key("dir/k");
    request.set_session_id(session);
    return request;
  }
  v1::PutEntryRequest PutOwnedBy(int32_t broker) const {
    v1::PutEntryRequest request = PutIn("");
    request.mutable_owner()->set_broker_id(broker);
    request.mutable_owner()->set_broker_epoch(world_.broker(broker).epoch.value());
    return request;
  }
  template <typename Request>
  AuthorizationResult Check(const Request& request, const CallerPtr& caller = UserCaller("alice")) {
    return Authorize(policy_, AuthorizationContext(world_.image()), caller, request);
  }

  const AccessPolicy policy_{.authorization = Authorization::kOn};
  World world_;
};

TEST_F(IndirectAccessTest, MakingAnExistingEntryEphemeralNeedsDelete) {
  const v1::PutEntryRequest put = PutIn(OpenAs("User:alice"));
  v1::CommitRequest transaction;
  *transaction.add_operations()->mutable_put_entry() = put;
  EXPECT_TRUE(Check(put).status.ok()) << "the key is new";
  for (const auto& existing : {PutIn(""), PutIn(OpenAs("User:bob")), PutOwnedBy(2)}) {
    ASSERT_TRUE(world_.Run(existing).ok());
    EXPECT_THAT(MessageOf(Check(put).status), HasSubstr("needs DELETE"));
    EXPECT_FALSE(Check(transaction).status.ok());
    EXPECT_FALSE(Check(PutOwnedBy(1), BrokerCaller(1)).status.ok());
    EXPECT_TRUE(Check(PutIn("")).status.ok());
  }
  Grant(AllowUser("alice", v1::ACL_OPERATION_DELETE, v1::ACL_RESOURCE_TYPE_ENTRY, "a/*"));
  EXPECT_TRUE(Check(put).status.ok());
}

TEST_F(IndirectAccessTest, WriteIsEnoughToReplaceOwnEphemeralEntries) {
  ASSERT_TRUE(world_.Run(PutIn(OpenAs("User:alice"))).ok());
  EXPECT_TRUE(Check(PutIn(OpenAs("User:alice"))).status.ok());
  ASSERT_TRUE(world_.Run(PutOwnedBy(1)).ok());
  EXPECT_TRUE(Check(PutOwnedBy(1), BrokerCaller(1)).status.ok());
}

TEST_F(IndirectAccessTest, AReaderCannotCloseASessionFromBeforeAuthentication) {
  v1::CloseSessionRequest close;
  close.set_session_id(OpenAs(""));
  ASSERT_TRUE(world_.Run(PutIn(close.session_id())).ok());
  Grant(AllowUser("reader", v1::ACL_OPERATION_READ, v1::ACL_RESOURCE_TYPE_ENTRY, "*"));
  EXPECT_FALSE(Check(close, UserCaller("reader")).status.ok());
  EXPECT_TRUE(Check(close).status.ok());
}

TEST_F(IndirectAccessTest, ASessionAndAnAclMayUseTheEarlierSpellingOfAPrincipal) {
  const auto caller = std::make_shared<const Caller>(
      Caller{.principal = "User:new", .address = "", .principal_alias = "User:alice"});
  EXPECT_TRUE(Check(PutIn(OpenAs("User:alice")), caller).status.ok());
}

TEST_F(IndirectAccessTest, ATransactionCannotDeleteATopicWhereDeletionIsDisabled) {
  world_.AddTopic("t", {{1}});
  v1::CommitRequest transaction;
  transaction.add_operations()->mutable_delete_topics()->add_topics()->set_name("t");
  CommandContext context = world_.context();
  context.policy.allows_topic_deletion = false;
  EXPECT_THAT(MessageOf(Execute(context, transaction).status()), HasSubstr("deletion is disabled"));
}

TEST_F(IndirectAccessTest, ACollisionNamesOnlyATopicThatTheCallerMayDescribe) {
  world_.AddTopic("a.merger", {{1}});
  v1::CommitRequest transaction;
  v1::CreateTopicsRequest& create = *transaction.add_operations()->mutable_create_topics();
  create.add_topics()->set_name("a_merger");
  const CallerPtr alice = UserCaller("alice");
  const auto errors = [&] {
    CommandContext context = world_.context();
    context.access = &policy_;
    context.caller = alice.get();
    return Execute(context, create).value().response.results(0).status().message() +
           MessageOf(Execute(context, transaction).status());
  };
  EXPECT_THAT(errors(), AllOf(HasSubstr("collides"), Not(HasSubstr("a.merger"))));
  Grant(AllowUser("alice", v1::ACL_OPERATION_DESCRIBE, v1::ACL_RESOURCE_TYPE_TOPIC, "a.merger"));
  EXPECT_THAT(errors(), HasSubstr("a.merger"));
}

TEST_F(IndirectAccessTest, ADeletionByIdDoesNotRevealAHiddenName) {
  world_.AddTopic("hidden", {{1}});
  Grant(AllowUser("alice", v1::ACL_OPERATION_DELETE, v1::ACL_RESOURCE_TYPE_TOPIC, "*"));
  v1::DeleteTopicsRequest request;
  request.add_topics()->set_topic_id(world_.topic("hidden").id.ToString());
  EXPECT_TRUE(Check(request).items.empty());
  Grant(MakeAcl("User:alice", v1::ACL_PERMISSION_DENY, v1::ACL_OPERATION_DESCRIBE,
                v1::ACL_RESOURCE_TYPE_TOPIC, "hidden"));
  EXPECT_THAT(Check(request).items[0], HasReason(ErrorReason::UNKNOWN_TOPIC_ID));
}

}  // namespace
}  // namespace kvorum
