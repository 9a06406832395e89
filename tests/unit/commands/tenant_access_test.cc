// Ports, bindings, users and roles, as the leader decides them.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "server/commands/tenants/tenant_ports.h"
#include "server/commands/tenants/user_limits.h"
#include "server/metadata/tenants/strangers.h"
#include "server/metadata/tenants/work.h"
#include "tests/unit/commands/tenant_world.h"

namespace kvorum::tenants {
namespace {

TEST(KeySetTest, AgreesWithASetOfKeys) {
  // Between these keys, a range has no boundary.
  const std::vector<std::string> bounds = {"a", {"a\0", 2}, "b", {"b\0", 2}, "c", {"c\0", 2}, "d"};
  const auto members = [&](const KeyRange& range) {
    std::set<std::string> keys;
    for (const std::string& key : bounds) {
      if (range.Contains(key)) {
        keys.insert(key);
      }
    }
    return keys;
  };
  std::vector<KeyRange> ranges = {{"a", ""}, {"b", ""}, {"c", ""}};
  for (size_t start = 0; start < bounds.size(); ++start) {
    ranges.push_back({bounds[start], kAllKeys.end});
    for (size_t end = start + 1; end < bounds.size(); ++end) {
      ranges.push_back({bounds[start], bounds[end]});
    }
  }
  Random random(1);
  for (int round = 0; round < 500; ++round) {
    KeySet set;
    std::set<std::string> expected;
    for (int64_t count = random.Between(0, 4); count > 0; --count) {
      const KeyRange& range = ranges[random.Below(ranges.size())];
      set.Add(range);
      expected.merge(members(range));
    }
    for (const KeyRange& range : ranges) {
      KeySet single;
      single.Add(range);
      ASSERT_EQ(set.Covers(range), std::ranges::includes(expected, members(range))) << round;
      ASSERT_EQ(set.Covers(single), set.Covers(range)) << round;
    }
  }
}

class TenantAccessTest : public TenantWorld {
 protected:
  template <typename Request>
  absl::Status Run(const Request& request) {
    CommandContext context = world_.context();
    context.policy.first_tenant_port = 2401;
    context.policy.last_tenant_port = 2402;
    const auto result = Execute(context, request);
    if (result.ok() && !result->records.empty()) {
      world_.Apply(result->records);
    }
    return result.status();
  }

  absl::Status SetPort(const std::string& name, const std::string& port) {
    v1::AlterTenantRequest request;
    request.set_name(name);
    request.mutable_port()->set_port(port);
    return Run(request);
  }

  static v1::CreateTenantRequest AnonymousCreation(const std::string& name) {
    v1::CreateTenantRequest request = Creation(name);
    request.mutable_bindings(0)->set_principal(std::string(kAnonymous));
    return request;
  }

  static v1::AlterTenantRequest PasswordChange(char key) {
    v1::AlterTenantRequest request;
    request.set_name("app");
    v1::TenantBindingChange& change = *request.add_changes();
    change.set_principal("User:app");
    change.mutable_password()->set_salt("some salt");
    change.mutable_password()->set_iterations(4096);
    change.mutable_password()->set_stored_key(std::string(32, key));
    return request;
  }

  void MakeAppRoot() {
    v1::AlterTenantRequest request;
    request.set_name("app");
    request.mutable_port()->set_port("2401");
    request.add_changes()->set_principal("User:app");
    request.mutable_changes(0)->set_is_root(true);
    ASSERT_TRUE(Run(request).ok());
  }

  v1::TenantError ChangeAuth(v1::TenantAuthChange::Kind kind, const std::string& user,
                             const std::string& role, const std::string& key = "key") {
    v1::TenantWrite write;
    write.mutable_auth()->set_kind(kind);
    write.mutable_auth()->set_user(user);
    write.mutable_auth()->set_role(role);
    write.mutable_auth()->mutable_permission()->set_key(key);
    write.mutable_auth()->mutable_permission()->set_reads(true);
    return Write(write);
  }

  const TenantsImage& image() const { return world_.image().tenants(); }
};

TEST_F(TenantAccessTest, TheLeaderChecksThePasswordsVersion) {
  ASSERT_TRUE(Run(PasswordChange('a')).ok());
  v1::TenantWrite write;
  AddPut(write, "a", "v");
  write.set_password_version(tenant().users->Find("User:app")->password_version);
  v1::AlterTenantRequest same = PasswordChange('b');
  same.mutable_changes(0)->set_present_key(std::string(32, 'a'));
  ASSERT_TRUE(Run(same).ok());
  EXPECT_EQ(Write(write), v1::TENANT_ERROR_NONE);
  ASSERT_TRUE(Run(PasswordChange('b')).ok());
  EXPECT_EQ(Write(write), v1::TENANT_ERROR_STALE_LOGIN);
}

TEST_F(TenantAccessTest, RemovingAPasswordKeepsTheCertificate) {
  ASSERT_TRUE(Run(PasswordChange('a')).ok());
  v1::AlterTenantRequest request;
  request.set_name("app");
  request.mutable_port()->set_port("2401");
  request.mutable_port()->set_client_ca("-----BEGIN CERTIFICATE-----");
  request.add_changes()->set_principal("User:app");
  request.mutable_changes(0)->set_removes_password(true);
  ASSERT_TRUE(Run(request).ok());
  EXPECT_EQ(image().FindByPrincipal("User:app"), &tenant());
}

TEST_F(TenantAccessTest, RemovingAPasswordGivesTheClustersCaNoUser) {
  ASSERT_TRUE(SetPort("app", "2401").ok());
  v1::AlterTenantRequest request = PasswordChange('a');
  request.mutable_changes(0)->set_principal("User:local");
  ASSERT_TRUE(Run(request).ok());
  request.mutable_changes(0)->clear_password();
  request.mutable_changes(0)->set_removes_password(true);
  ASSERT_TRUE(Run(request).ok());
  EXPECT_EQ(image().FindByPrincipal("User:local"), nullptr);
}

TEST_F(TenantAccessTest, TheLeaderChecksThePortAndTheNeedForACertificate) {
  v1::TenantWrite write;
  AddPut(write, "a", "v");
  write.mutable_route()->set_port(0);
  EXPECT_EQ(Write(write), v1::TENANT_ERROR_NONE);
  ASSERT_TRUE(SetPort("app", "2401").ok());
  EXPECT_EQ(Write(write), v1::TENANT_ERROR_DENIED);
  write.mutable_route()->set_port(2401);
  EXPECT_EQ(Write(write), v1::TENANT_ERROR_NONE);
  v1::AlterTenantRequest request;
  request.set_name("app");
  request.mutable_port()->set_requires_certificate(true);
  ASSERT_TRUE(Run(request).ok());
  EXPECT_EQ(Write(write), v1::TENANT_ERROR_DENIED);
  write.clear_route();  // as from a member of an earlier release
  EXPECT_EQ(Write(write), v1::TENANT_ERROR_NONE);
}

TEST_F(TenantAccessTest, APasswordBesideAnonymousAccessIsConfirmedOnce) {
  v1::AlterTenantRequest opening;
  opening.set_name("app");
  opening.add_changes()->set_principal(std::string(kAnonymous));
  ASSERT_TRUE(Run(opening).ok());
  v1::AlterTenantRequest password = PasswordChange('a');
  EXPECT_THAT(Run(password), HasReason(ErrorReason::INVALID_REQUEST));
  password.set_allow_anonymous(true);
  ASSERT_TRUE(Run(password).ok());
  EXPECT_TRUE(IsOpenDespiteCredentials(*tenant().settings));
  EXPECT_TRUE(Run(PasswordChange('b')).ok());
  EXPECT_TRUE(Run(opening).ok());
  opening.mutable_changes(0)->set_read_only(true);
  EXPECT_TRUE(Run(opening).ok());
  EXPECT_EQ(StrangerAccessOf(*tenant().settings), v1::TENANT_STRANGER_ACCESS_READ);
  opening.mutable_changes(0)->set_read_only(false);
  EXPECT_THAT(Run(opening), HasReason(ErrorReason::INVALID_REQUEST));
}

TEST_F(TenantAccessTest, AnAnonymousTenantKeepsItsCertificatesUnlessConfirmed) {
  v1::AlterTenantRequest request;
  request.set_name("app");
  request.add_changes()->set_principal(std::string(kAnonymous));
  request.mutable_port()->set_client_ca("-----BEGIN CERTIFICATE-----");
  EXPECT_THAT(Run(request), HasReason(ErrorReason::INVALID_REQUEST));
  request.mutable_port()->set_requires_certificate(true);
  ASSERT_TRUE(Run(request).ok());
  EXPECT_EQ(StrangerAccessOf(*tenant().settings), v1::TENANT_STRANGER_ACCESS_NONE);
  request.mutable_port()->set_client_ca("");
  EXPECT_THAT(Run(request), HasReason(ErrorReason::INVALID_REQUEST));
  request.mutable_port()->set_requires_certificate(false);
  EXPECT_THAT(Run(request), HasReason(ErrorReason::INVALID_REQUEST));
  request.set_allow_anonymous(true);
  ASSERT_TRUE(Run(request).ok());
  EXPECT_EQ(StrangerAccessOf(*tenant().settings), v1::TENANT_STRANGER_ACCESS_WRITE);
}

TEST_F(TenantAccessTest, AnAnonymousTenantNeverSharesAPort) {
  EXPECT_THAT(Run(AnonymousCreation("open")), HasReason(ErrorReason::INVALID_REQUEST));
  ASSERT_TRUE(SetPort("app", "2401").ok());
  v1::CreateTenantRequest on_vacated_port = AnonymousCreation("open");
  on_vacated_port.set_allow_anonymous(true);
  ASSERT_TRUE(Run(on_vacated_port).ok());
  EXPECT_EQ(image().FindByPort(kMainPort), image().FindByName("open"));
  EXPECT_THAT(Run(Creation("other")), HasReason(ErrorReason::INVALID_REQUEST));
  for (const char* port : {"shared", "main", "2403", "0", "-1"}) {
    EXPECT_THAT(SetPort("app", port), HasReason(ErrorReason::INVALID_REQUEST)) << port;
  }
  EXPECT_THAT(SetPort("open", "2401"), HasReason(ErrorReason::DUPLICATE_RESOURCE));
  ASSERT_TRUE(SetPort("open", "2402").ok());
  ASSERT_TRUE(Run(AnonymousCreation("second")).ok());
  EXPECT_EQ(Reload(world_.shared_image())->StateHash(), world_.image().StateHash());
}

TEST_F(TenantAccessTest, AMixtureFromLevelElevenStaysButCannotGrow) {
  v1::MetadataRecord stored;
  *stored.mutable_tenant() = tenant().ToRecord();
  stored.mutable_tenant()->set_id((tenant().id() + 1).value());
  stored.mutable_tenant()->set_name("open");
  stored.mutable_tenant()->mutable_bindings(0)->set_principal(std::string(kAnonymous));
  world_.Apply({stored});
  EXPECT_EQ(image().FindByPort(kMainPort), nullptr);
  EXPECT_TRUE(Run(PasswordChange('a')).ok());
  EXPECT_THAT(Run(Creation("other")), HasReason(ErrorReason::INVALID_REQUEST));
  ASSERT_TRUE(SetPort("app", "2401").ok());
  EXPECT_EQ(image().FindByPort(kMainPort), image().FindByName("open"));
}

TEST_F(TenantAccessTest, AMembersOffsetIsFixedWhileTenantsHavePorts) {
  const auto register_with = [this](int32_t offset) {
    v1::TenantWrite write;
    *write.mutable_member() = EtcdMember{"http://a:2379", offset}.ToRecord(1);
    EXPECT_EQ(Write(write), v1::TENANT_ERROR_NONE);
    return image().members.Find(1)->port_offset;
  };
  EXPECT_EQ(register_with(0), std::nullopt);
  ASSERT_TRUE(SetPort("app", "2401").ok());
  EXPECT_EQ(register_with(0), 0);
  EXPECT_EQ(register_with(10), 0);
  EXPECT_EQ(Reload(world_.shared_image())->StateHash(), world_.image().StateHash());
  ASSERT_TRUE(SetPort("app", "shared").ok());
  EXPECT_EQ(image().members.Find(1)->port_offset, std::nullopt);
}

TEST_F(TenantAccessTest, UsersAndRolesHaveLimitsAndKeepTheirPort) {
  using Change = v1::TenantAuthChange;
  EXPECT_EQ(ChangeAuth(Change::KIND_ADD_ROLE, "", "large"), v1::TENANT_ERROR_DENIED);
  MakeAppRoot();
  ASSERT_EQ(ChangeAuth(Change::KIND_ADD_ROLE, "", "large"), v1::TENANT_ERROR_NONE);
  for (const std::string& name :
       {std::string("ANONYMOUS"), std::string("a\n"), std::string(251, 'a')}) {
    EXPECT_EQ(ChangeAuth(Change::KIND_ADD_USER, name, ""), v1::TENANT_ERROR_INVALID_AUTH_CHANGE);
  }
  EXPECT_EQ(
      ChangeAuth(Change::KIND_GRANT_PERMISSION, "", "large", std::string(kMaxSettingsBytes, 'k')),
      v1::TENANT_ERROR_TOO_MANY_USERS);
  ASSERT_EQ(ChangeAuth(Change::KIND_GRANT_PERMISSION, "", "large",
                       std::string(kMaxGrantedBytes / 5, 'k')),
            v1::TENANT_ERROR_NONE);
  for (const std::string name : {"e", "d", "c", "b", "a"}) {
    ASSERT_EQ(ChangeAuth(Change::KIND_ADD_USER, name, ""), v1::TENANT_ERROR_NONE);
    EXPECT_EQ(ChangeAuth(Change::KIND_GRANT_ROLE, name, "large"),
              name == "a" ? v1::TENANT_ERROR_TOO_MANY_USERS : v1::TENANT_ERROR_NONE);
  }
  EXPECT_EQ(image().FindByPrincipal("User:a"), nullptr);
  EXPECT_THAT(SetPort("app", "shared"), HasReason(ErrorReason::INVALID_REQUEST));
  EXPECT_EQ(Reload(world_.shared_image())->StateHash(), world_.image().StateHash());
}

TEST_F(TenantAccessTest, AChangeOfUsersCostsItsRecord) {
  using Change = v1::TenantAuthChange;
  constexpr size_t kKeyBytes = 256'000;
  MakeAppRoot();
  ASSERT_EQ(ChangeAuth(Change::KIND_ADD_ROLE, "", "large"), v1::TENANT_ERROR_NONE);
  ASSERT_EQ(ChangeAuth(Change::KIND_GRANT_PERMISSION, "", "large", std::string(kKeyBytes, 'k')),
            v1::TENANT_ERROR_NONE);
  v1::TenantWrite write;
  write.set_tenant_id(tenant().id().value());
  write.set_principal("User:app");
  write.mutable_auth()->set_kind(Change::KIND_DISABLE);
  EXPECT_GE(DecideWrite(world_.image(), 0, slice_, write).work, WorkOfBytes(kKeyBytes));
}

TEST(TenantPasswordTest, ABcryptHashNeedsItsFormAndABoundedCost) {
  const auto is_valid = [](const std::string& head, size_t rest = 53) {
    v1::TenantBinding::Password password;
    password.set_bcrypt(head + std::string(rest, 'a'));
    return IsValidPassword(password);
  };
  EXPECT_TRUE(is_valid("$2a$14$"));
  for (const char* head : {"$2a$15$", "$2a$03$", "$2x$10$", "$6$1000", "$2a$1x$"}) {
    EXPECT_FALSE(is_valid(head)) << head;
  }
  EXPECT_FALSE(is_valid("$2a$10$", 52));
}

}  // namespace
}  // namespace kvorum::tenants
