// CIDR ranges as the hosts of ACLs, metadata rule A9.
#include "server/commands/acls/acl_ranges.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/support/access.h"
#include "tests/unit/commands/metadata_world.h"
#include "tests/unit/kafka/kafka_requests.h"

namespace kvorum {
namespace {

using ::testing::HasSubstr;

class AclRangesTest : public ::testing::Test {
 protected:
  AclRangesTest() {
    world_.voters() = {KafkaController(9001)};
    world_.Apply(BootstrapRecords(kMaxMetadataLevel));
  }

  static v1::AclBinding FromHost(const std::string& host, const std::string& topic = "*",
                                 v1::AclPermission permission = v1::ACL_PERMISSION_ALLOW) {
    v1::AclBinding binding = MakeAcl("User:alice", permission, v1::ACL_OPERATION_READ,
                                     v1::ACL_RESOURCE_TYPE_TOPIC, topic);
    binding.set_host(host);
    return binding;
  }
  v1::CreateAclsResponse::Result Create(const v1::AclBinding& binding) {
    return world_.Run(CreateAcls({binding})).value().results(0);
  }
  v1::ItemStatus SetLevel(const std::string& feature, int32_t level) {
    v1::UpdateFeaturesRequest request;
    v1::UpdateFeaturesRequest::Item& item = *request.add_updates();
    item.set_name(feature);
    item.set_level(level);
    item.set_upgrade_type(level < world_.image().features().LevelOf(feature)
                              ? v1::FEATURE_UPGRADE_TYPE_SAFE_DOWNGRADE
                              : v1::FEATURE_UPGRADE_TYPE_UPGRADE);
    return world_.Run(request).value().results(0).status();
  }
  // An empty `topic` stands for all topics.
  bool MayRead(const std::string& address, const std::string& topic = "t") const {
    const Caller caller{.principal = "User:alice", .address = address};
    const Authorizer authorizer(world_.image().acls(), caller);
    return topic.empty()
               ? authorizer.AllowsPrefix(v1::ACL_OPERATION_READ, v1::ACL_RESOURCE_TYPE_TOPIC, "")
               : authorizer.Allows(v1::ACL_OPERATION_READ, v1::ACL_RESOURCE_TYPE_TOPIC, topic);
  }

  World world_;
};

TEST(AclHostTest, ARangeCoversTheAddressesOfItsPrefixAndVersion) {
  struct Case {
    const char* range;
    const char* inside;
    const char* outside;
  };
  for (const Case& test : {Case{"10.0.0.0/8", "10.255.255.255", "11.0.0.0"},
                           {"10.0.0.0/8", "::ffff:10.0.0.0", "::10.0.0.1"},
                           {"10.1.2.77/26", "10.1.2.64", "10.1.2.63"},
                           {"10.1.2.77/26", "10.1.2.127", "10.1.2.128"},
                           {"10.1.2.3/32", "10.1.2.3", "10.1.2.2"},
                           {"0.0.0.0/0", "203.0.113.9", "::1"},
                           {"::/0", "::1", "203.0.113.9"},
                           {"2001:db8::/33", "2001:db8:7fff::1", "2001:db8:8000::"},
                           {"fe80::1/128", "fe80::1%eth0", ""}}) {
    const AclHost range = AclHost::Parse(test.range);
    EXPECT_TRUE(range.Covers(AclHost::Parse(test.inside))) << test.range << " " << test.inside;
    EXPECT_FALSE(range.Covers(AclHost::Parse(test.outside))) << test.range << " " << test.outside;
  }
}

TEST_F(AclRangesTest, ADenialOfARangeWinsAndCountsForLists) {
  for (const auto& binding : {FromHost("10.0.0.0/8"), FromHost("192.168.0.0/16"),
                              FromHost("10.9.0.0/16", "t", v1::ACL_PERMISSION_DENY)}) {
    EXPECT_EQ(Create(binding).warning(), "");
  }
  EXPECT_TRUE(MayRead("10.1.0.1"));
  EXPECT_TRUE(MayRead("192.168.0.1"));
  EXPECT_FALSE(MayRead("172.16.0.1"));
  EXPECT_FALSE(MayRead("10.9.0.1"));
  EXPECT_TRUE(MayRead("10.9.0.1", "u"));
  EXPECT_TRUE(MayRead("10.1.0.1", ""));
  EXPECT_FALSE(MayRead("10.9.0.1", ""));
}

TEST_F(AclRangesTest, AHostThatMatchesNoClientIsRefusedOrGetsAWarning) {
  for (const char* host : {"10.0.0.0/33", "::/129", "10.0.0.0/", "/8", "10.0.0/8", "10.0.0.0/-1",
                           "10.0.0.0/8/8", "10.0.0.0/008", "host/8", "::ffff:10.0.0.0/104"}) {
    EXPECT_THAT(Create(FromHost(host)).status(), ItemHasReason(ErrorReason::INVALID_REQUEST))
        << host;
  }
  for (const char* host : {"localhost", "127.0.0.*", "10.0.0.1:9092"}) {
    EXPECT_THAT(Create(FromHost(host)).warning(), HasSubstr("matches no client")) << host;
  }
}

TEST_F(AclRangesTest, AStoredRangeTakesEffectOnlyWithTheRaise) {
  world_.Apply(BootstrapRecords(5));
  world_.Apply({MakeAclRecord(world_.context(), FromHost("10.0.0.0/8"))});  // by an older release
  EXPECT_FALSE(MayRead("10.0.0.1"));
  world_.Apply(BootstrapRecords(kMinMetadataLevel));
  EXPECT_TRUE(MayRead("10.0.0.1"));
  EXPECT_THAT(MessageOf(world_.Plan(EnableKafka("4.2")).status()), HasSubstr("10.0.0.0/8"));
}

TEST_F(AclRangesTest, AKafkaClusterNeedsKafkasLevelForRanges) {
  ASSERT_TRUE(world_.Run(EnableKafka("4.2")).ok());
  ASSERT_THAT(SetLevel(kKafkaVersionFeature, kKafkaAclRangesLevel - 1), ItemIsOk());
  EXPECT_THAT(Create(FromHost("10.0.0.0/8")).status(),
              ItemHasReason(ErrorReason::UNSUPPORTED_VERSION));
  ASSERT_THAT(SetLevel(kKafkaVersionFeature, kKafkaAclRangesLevel), ItemIsOk());
  EXPECT_THAT(Create(FromHost("10.0.0.0/8")).status(), ItemIsOk());
  EXPECT_THAT(SetLevel(kKafkaVersionFeature, kKafkaAclRangesLevel - 1).message(),
              HasSubstr("10.0.0.0/8"));
}

}  // namespace
}  // namespace kvorum
