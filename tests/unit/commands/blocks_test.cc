// Blocked principals, metadata rule A8.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/metadata/image_writer.h"
#include "server/metadata/record_codec.h"
#include "server/metadata/restored_image.h"
#include "tests/support/access.h"
#include "tests/unit/commands/metadata_world.h"
#include "tests/unit/kafka/kafka_requests.h"

namespace kvorum {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class BlocksTest : public ::testing::Test {
 protected:
  void Start() {
    world_ = World();
    world_.voters() = {KafkaController(9001)};
    world_.Apply(BootstrapRecords(kMaxMetadataLevel));
    ASSERT_TRUE(world_
                    .Run(CreateAcls({AllowUser("alice", v1::ACL_OPERATION_ALL),
                                     AllowUser("bob", v1::ACL_OPERATION_ALL)}))
                    .ok());
  }
  absl::StatusOr<v1::BlockPrincipalResponse> RunBlock(const v1::BlockPrincipalRequest& request) {
    CommandContext context = world_.context();
    context.access = &policy_;
    const auto result = Execute(context, request);
    if (!result.ok()) {
      return result.status();
    }
    EXPECT_TRUE(CheckLevelAllows(result->records, world_.image().features().metadata_level()).ok());
    world_.Apply(result->records);
    return result->response;
  }
  absl::StatusOr<v1::BlockPrincipalResponse> RunBlock(const std::string& principal) {
    return RunBlock(BlockRequest(principal));
  }
  bool MayList(const CallerPtr& caller) const {
    return Authorize(policy_, AuthorizationContext(world_.image()), caller, v1::ListBlocksRequest())
        .status.ok();
  }
  std::vector<std::string> Listed() const {
    std::vector<std::string> principals;
    v1::ListBlocksRequest request;
    request.mutable_page()->set_page_size(1);
    do {
      const v1::ListBlocksResponse page = world_.Read(request).value();
      for (const auto& block : page.blocks()) {
        principals.push_back(block.principal());
      }
      request.mutable_page()->set_page_token(page.page().next_page_token());
    } while (!request.page().page_token().empty());
    return principals;
  }
  size_t AclCount() const { return world_.image().acls().by_id.size(); }

  static PrincipalRole RoleByName(std::string_view principal) {
    if (principal == "User:root") {
      return PrincipalRole::kSuperUser;
    }
    if (principal == "User:controller-1") {
      return PrincipalRole::kController;
    }
    return principal == "User:broker-7" ? PrincipalRole::kBroker : PrincipalRole::kUser;
  }

  AccessPolicy policy_{.authorization = Authorization::kOn, .find_role = RoleByName};
  World world_;
};

TEST_F(BlocksTest, UnblockUndoesOneBlockAtTheAclLimit) {
  Start();
  world_.limits().max_acls = AclCount();
  ASSERT_TRUE(RunBlock("User:bob").ok());
  const uint64_t with_bob = world_.image().StateHash();
  EXPECT_THAT(RunBlock("User:alice").value().warnings(), IsEmpty());
  EXPECT_FALSE(MayList(UserCaller("alice")));
  EXPECT_NE(world_.image().blocks().Find("User:alice"), nullptr);
  EXPECT_THAT(world_.Plan(BlockRequest("User:alice")).value().records, IsEmpty());
  EXPECT_THAT(Listed(), ElementsAre("User:alice", "User:bob"));

  EXPECT_TRUE(world_.Run(UnblockRequest("User:alice")).value().was_blocked());
  EXPECT_TRUE(MayList(UserCaller("alice")));
  EXPECT_EQ(world_.image().StateHash(), with_bob);
  EXPECT_FALSE(world_.Run(UnblockRequest("User:alice")).value().was_blocked());
}

TEST_F(BlocksTest, RefusesPrincipalsThatItWouldNotStop) {
  Start();
  for (const char* principal : {"user:bob", "User: bob", "User:bob ", " User:bob", "bob", "",
                                "User:root", "User:controller-1", "Role:broker"}) {
    EXPECT_THAT(RunBlock(principal), HasReason(ErrorReason::INVALID_REQUEST)) << principal;
  }
  EXPECT_THAT(Listed(), IsEmpty());
  world_.limits().max_blocks = 1;
  EXPECT_TRUE(RunBlock("User:bob").ok());
  EXPECT_TRUE(RunBlock("User:bob").ok());
  EXPECT_THAT(RunBlock("User:alice"), HasReason(ErrorReason::LIMIT_EXCEEDED));
}

TEST_F(BlocksTest, WarnsIfItMayHaveNoEffect) {
  Start();
  EXPECT_THAT(RunBlock("User:bobb").value().warnings(), ElementsAre(HasSubstr("spelling")));
  EXPECT_THAT(RunBlock("Group:ops").value().warnings(), ElementsAre(HasSubstr("User:")));
  EXPECT_THAT(RunBlock("User:broker-7").value().warnings(), IsEmpty());
  policy_.authorization = Authorization::kLog;
  EXPECT_THAT(RunBlock("User:bob").value().warnings(), IsEmpty());
  EXPECT_FALSE(MayList(UserCaller("bob")));
}

TEST_F(BlocksTest, WithoutAuthorizationABlockAppliesOrIsRefused) {
  policy_.authorization = Authorization::kOff;
  policy_.admits_anonymous = true;
  EXPECT_THAT(MessageOf(RunBlock("User:bob").status()), HasSubstr("require mutual TLS"));
  policy_.admits_anonymous = false;
  policy_.has_super_users = false;
  EXPECT_THAT(MessageOf(RunBlock("User:*").status()), HasSubstr("no super-user"));
  EXPECT_TRUE(MayList(UserCaller("bob")));
  ASSERT_TRUE(RunBlock("User:bob").ok());
  EXPECT_FALSE(MayList(UserCaller("bob")));
  EXPECT_TRUE(MayList(UserCaller("carol")));
}

TEST_F(BlocksTest, ARecordAlsoStopsASuperUserOfAnotherControllerAndAnEarlierSpelling) {
  Start();
  ASSERT_TRUE(RunBlock("User:bob").ok());
  Caller caller{.principal = "User:alice", .address = "", .principal_alias = "User:bob"};
  EXPECT_FALSE(MayList(std::make_shared<Caller>(caller)));
  caller.is_super_user = true;
  EXPECT_FALSE(MayList(std::make_shared<Caller>(caller)));
  EXPECT_FALSE(Authorizer(world_.image().acls(), caller).AllowsToBe(BrokerId(1)));
}

TEST_F(BlocksTest, AWildcardSparesBrokersAndSuperUsers) {
  Start();
  ASSERT_TRUE(RunBlock("User:*").ok());
  EXPECT_FALSE(MayList(UserCaller("alice")));
  EXPECT_TRUE(MayList(BrokerCaller(7)));
  EXPECT_TRUE(MayList(SuperUser()));
}

TEST_F(BlocksTest, UnblockKeepsADenialThatIsOlderThanTheBlock) {
  Start();
  ASSERT_TRUE(
      world_
          .Run(CreateAcls({MakeAcl("User:bob", v1::ACL_PERMISSION_DENY, v1::ACL_OPERATION_ALL,
                                   v1::ACL_RESOURCE_TYPE_TOPIC, "*")}))
          .ok());
  const uint64_t before = world_.image().StateHash();
  EXPECT_FALSE(world_.Run(UnblockRequest("User:bob")).value().was_blocked());
  ASSERT_TRUE(RunBlock("User:bob").ok());
  ASSERT_TRUE(world_.Run(UnblockRequest("User:bob")).ok());
  EXPECT_EQ(world_.image().StateHash(), before);
}

TEST_F(BlocksTest, ABlockOfAnEarlierReleaseHasOnlyAclsAndCanBeCompleted) {
  Start();
  for (const v1::AclBinding& binding : BlockBindings("User:bob")) {
    if (binding.resource_type() != v1::ACL_RESOURCE_TYPE_ENTRY) {
      world_.Apply({MakeAclRecord(world_.context(), binding)});
    }
  }
  EXPECT_FALSE(MayList(UserCaller("bob")));
  ASSERT_TRUE(RunBlock("User:bob").ok());
  EXPECT_NE(world_.image().blocks().Find("User:bob"), nullptr);
  ASSERT_TRUE(world_.Run(UnblockRequest("User:bob")).ok());
  EXPECT_EQ(AclCount(), 2U);
}

TEST_F(BlocksTest, AKafkaClusterGetsDenialsOnlyOnRequest) {
  Start();
  ASSERT_TRUE(world_.Run(EnableKafka()).ok());
  EXPECT_THAT(RunBlock("User:bob").value().warnings(), Contains(HasSubstr("only the controllers")));
  EXPECT_EQ(AclCount(), 2U);
  EXPECT_FALSE(Authorizer(world_.image().acls(), *UserCaller("bob"))
                   .AllowsOnCluster(v1::ACL_OPERATION_DESCRIBE));
  v1::BlockPrincipalRequest request = BlockRequest("User:bob");
  request.set_deny_on_brokers(true);
  EXPECT_THAT(RunBlock(request).value().warnings(), IsEmpty());
  EXPECT_EQ(AclCount(), 9U);
  EXPECT_EQ(world_.Run(UnblockRequest("User:bob")).value().deleted_acls_size(), 7);
  EXPECT_TRUE(MayList(UserCaller("bob")));
}

TEST_F(BlocksTest, SurvivesSnapshotsAndRestoresAndIsHiddenFromSubscribers) {
  Start();
  ASSERT_TRUE(world_.Run(EnableKafka()).ok());
  ASSERT_TRUE(RunBlock("User:bob").ok());
  for (const Audience audience : {Audience::kControllers, Audience::kSubscribers}) {
    World copy;
    ImageChunker chunks(world_.shared_image(), audience, size_t{1} << 20);
    while (const auto chunk = chunks.Next()) {
      copy.Apply(DecodeRecords(*chunk).value());
    }
    EXPECT_EQ(copy.image().acls().IsBlocked(*UserCaller("bob")),
              audience == Audience::kControllers);
    EXPECT_EQ(copy.image().acls().by_id.size(), 2U);
  }
  world_.GoOnFrom(RestoredImage(world_.shared_image(), RestoredBrokers::kHeldBack).value());
  EXPECT_THAT(Listed(), ElementsAre("User:bob"));
  EXPECT_FALSE(MayList(UserCaller("bob")));
}

}  // namespace
}  // namespace kvorum
