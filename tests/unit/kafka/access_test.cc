#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "server/base/random.h"
#include "server/metadata/acls/acls_image.h"
#include "server/metadata/acls/authorizer.h"

namespace kvorum {
namespace {

std::string DrawName(Random& random) {
  std::string name;
  for (uint64_t length = 1 + random.Next() % 5; length > 0; --length) {
    name += "abc"[random.Next() % 3];
  }
  return name;
}

TEST(KafkaAclHosts, OnlyJavasSpellingAllowsAKafkaClient) {
  const auto allows = [](const std::string& host, const std::string& address, bool is_kafka) {
    v1::AccessControlEntryRecord record;
    record.set_id(std::string(Uuid::kBytes, 'a'));
    v1::AclBinding& acl = *record.mutable_binding();
    acl.set_principal("User:a");
    acl.set_resource_type(v1::ACL_RESOURCE_TYPE_TOPIC);
    acl.set_pattern_type(v1::ACL_PATTERN_TYPE_LITERAL);
    acl.set_resource_name("t");
    acl.set_operation(v1::ACL_OPERATION_ALL);
    acl.set_permission(v1::ACL_PERMISSION_ALLOW);
    acl.set_host(host);
    AclsImage acls;
    acls.Replay(record, Offset(1));
    const Caller caller{.principal = "User:a", .address = address, .is_kafka = is_kafka};
    return Authorizer(acls, caller).Allows(v1::ACL_OPERATION_CREATE, acl.resource_type(), "t");
  };
  EXPECT_TRUE(allows("2001:db8:0:0:0:0:0:7", "2001:db8::7", true));
  EXPECT_TRUE(allows("192.0.2.1", "192.0.2.1", true));
  EXPECT_FALSE(allows("2001:db8::7", "2001:db8::7", true));
  EXPECT_FALSE(allows("::ffff:192.0.2.1", "192.0.2.1", true));
  EXPECT_TRUE(allows("2001:db8::7", "2001:db8::7", false));
}

// A wrong "no ACL" would open the resource to everyone, so the index is compared with a full scan.
TEST(AllowEveryone, FindsEveryAclOfAResource) {
  Random random(1);
  AclsImage acls;
  std::vector<v1::AccessControlEntryRecord> stored;
  int covered = 0;
  constexpr int kRounds = 3'000;
  for (int round = 0; round < kRounds; ++round) {
    v1::AccessControlEntryRecord& record = stored.emplace_back();
    record.set_id(Uuid::FromRandom(random).ToBytes());
    v1::AclBinding& binding = *record.mutable_binding();
    binding.set_principal("User:" + std::to_string(round));
    binding.set_resource_type(round % 4 == 0 ? v1::ACL_RESOURCE_TYPE_GROUP
                                             : v1::ACL_RESOURCE_TYPE_TOPIC);
    binding.set_pattern_type(round % 3 == 0 ? v1::ACL_PATTERN_TYPE_LITERAL
                                            : v1::ACL_PATTERN_TYPE_PREFIXED);
    binding.set_resource_name(round % 101 == 0 ? "*" : DrawName(random));
    acls.Replay(record, Offset(round));
    if (stored.size() > 8) {
      v1::RemoveAccessControlEntryRecord removal;
      removal.set_id(stored.front().id());
      acls.Replay(removal, Offset(round));
      stored.erase(stored.begin());
    }
    const std::string name = DrawName(random);
    const bool expected = std::any_of(stored.begin(), stored.end(), [&name](const auto& one) {
      const v1::AclBinding& acl = one.binding();
      return acl.resource_type() == v1::ACL_RESOURCE_TYPE_TOPIC &&
             (acl.pattern_type() == v1::ACL_PATTERN_TYPE_PREFIXED
                  ? name.starts_with(acl.resource_name())
                  : acl.resource_name() == name || acl.resource_name() == "*");
    });
    ASSERT_EQ(acls.HasAclFor(v1::ACL_RESOURCE_TYPE_TOPIC, name), expected) << acls.ToText() << name;
    covered += expected ? 1 : 0;
  }
  EXPECT_GT(covered, kRounds / 10);
  EXPECT_LT(covered, kRounds * 9 / 10);
}

}  // namespace
}  // namespace kvorum
