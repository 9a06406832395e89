// The state that level 13 adds to tenants: confirmations, vacated ports, export hashes and leases.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "server/commands/tenants/tenant_credentials.h"
#include "server/metadata/metadata_level.h"
#include "server/metadata/restored_image.h"
#include "tests/unit/commands/tenant_world.h"

namespace kvorum::tenants {
namespace {

class TenantProtectionTest : public TenantWorld {
 protected:
  template <typename Request>
  absl::Status Run(const Request& request) {
    CommandContext context = world_.context();
    context.policy.first_tenant_port = 2401;
    context.policy.last_tenant_port = 2402;
    const auto result = Execute(context, request);
    if (result.ok() && !result->records.empty()) {
      EXPECT_EQ(CheckLevelAllows(result->records, world_.image().features().metadata_level()),
                absl::OkStatus());
      world_.Apply(result->records);
    }
    return result.status();
  }

  static v1::AlterTenantRequest Alteration(const std::string& name, const std::string& port = "",
                                           const std::string& principal = "") {
    v1::AlterTenantRequest request;
    request.set_name(name);
    request.mutable_port()->set_port(port);
    if (!principal.empty()) {
      request.add_changes()->set_principal(principal);
    }
    return request;
  }

  static v1::CreateTenantRequest OpenCreation(const std::string& port) {
    v1::CreateTenantRequest request = Creation("open");
    request.mutable_bindings(0)->set_principal(std::string(kAnonymous));
    request.mutable_port()->set_port(port);
    return request;
  }

  // Sets the same password each time. An empty `export_hash` stands for a client of 0.7.0.
  static v1::AlterTenantRequest PasswordBinding(const std::string& export_hash) {
    v1::AlterTenantRequest request = Alteration("app", "", "User:app");
    v1::TenantBindingChange& change = *request.mutable_changes(0);
    change.mutable_password()->set_salt("some salt");
    change.mutable_password()->set_iterations(4096);
    change.mutable_password()->set_stored_key(std::string(32, 'k'));
    change.mutable_password()->set_export_hash(export_hash);
    change.set_present_key(change.password().stored_key());
    return request;
  }

  absl::Status DeleteApp() {
    v1::DeleteTenantRequest request;
    request.set_name("app");
    return Run(request);
  }

  absl::Status Downgrade() {
    v1::UpdateFeaturesRequest request;
    v1::UpdateFeaturesRequest::Item& item = *request.add_updates();
    item.set_name(std::string(kMetadataVersionFeature));
    item.set_level(kMinMetadataLevel);
    item.set_upgrade_type(v1::FEATURE_UPGRADE_TYPE_SAFE_DOWNGRADE);
    const absl::Status status = Run(request);
    return world_.image().features().has_tenant_protection() ? absl::AbortedError("refused")
                                                             : status;
  }

  const std::string hash_ = "$2b$10$" + std::string(53, 'a');
};

TEST_F(TenantProtectionTest, AConfirmationLastsOnlyAsLongAsTheMixture) {
  ASSERT_TRUE(Run(PasswordBinding("")).ok());
  v1::AlterTenantRequest opening = Alteration("app", "", std::string(kAnonymous));
  EXPECT_THAT(Run(opening), HasReason(ErrorReason::INVALID_REQUEST));
  opening.set_allow_anonymous(true);
  ASSERT_TRUE(Run(opening).ok());
  ASSERT_TRUE(Run(Alteration("app", "2401")).ok());
  EXPECT_TRUE(tenant().settings->is_open_confirmed());
  v1::AlterTenantRequest closing = Alteration("app");
  closing.add_unbind(std::string(kAnonymous));
  closing.set_allow_anonymous(true);
  ASSERT_TRUE(Run(closing).ok());
  EXPECT_FALSE(tenant().settings->is_open_confirmed());
}

TEST_F(TenantProtectionTest, AVacatedPortOpensOnlyWithAConfirmation) {
  ASSERT_TRUE(Run(Alteration("app", "2401")).ok());
  ASSERT_TRUE(DeleteApp().ok());
  EXPECT_EQ(Reload(world_.shared_image())->StateHash(), world_.image().StateHash());
  for (const std::string port : {"2401", "main", ""}) {
    EXPECT_THAT(std::string(Run(OpenCreation(port)).message()),
                testing::HasSubstr("the protected tenant app has used the port"));
  }
  v1::CreateTenantRequest with_certificates = OpenCreation("2401");
  with_certificates.mutable_port()->set_requires_certificate(true);
  EXPECT_THAT(Run(with_certificates), HasReason(ErrorReason::INVALID_REQUEST));
  v1::CreateTenantRequest unbound = OpenCreation("2401");
  unbound.clear_bindings();
  ASSERT_TRUE(Run(unbound).ok());
  v1::AlterTenantRequest opening = Alteration("open", "", std::string(kAnonymous));
  EXPECT_THAT(Run(opening), HasReason(ErrorReason::INVALID_REQUEST));
  opening.set_allow_anonymous(true);
  ASSERT_TRUE(Run(opening).ok());
  EXPECT_THAT(Run(Alteration("open", "main")), HasReason(ErrorReason::INVALID_REQUEST));
  EXPECT_TRUE(Run(Alteration("open", "2402")).ok());
  EXPECT_TRUE(Run(Alteration("open", "2401")).ok()) << "only an anonymous tenant has left it since";
}

TEST_F(TenantProtectionTest, ASharedPortRemembersThatAnotherTenantHasLeftIt) {
  ASSERT_TRUE(Run(Creation("other")).ok());
  ASSERT_TRUE(DeleteApp().ok());
  ASSERT_TRUE(Run(Alteration("other", "2401")).ok());
  ASSERT_TRUE(Run(Alteration("other", "", std::string(kAnonymous))).ok());
  EXPECT_THAT(Run(Alteration("other", "main")), HasReason(ErrorReason::INVALID_REQUEST));
}

TEST_F(TenantProtectionTest, AProtectedTenantTakesAVacatedPortWithoutAQuestion) {
  ASSERT_TRUE(Run(Alteration("app", "2401")).ok());
  ASSERT_TRUE(Run(Alteration("app", "2402")).ok());
  v1::CreateTenantRequest next = Creation("next");
  next.mutable_port()->set_port("2401");
  EXPECT_TRUE(Run(next).ok());
  EXPECT_FALSE(world_.image().tenants().vacated_ports.Contains(2401));
}

TEST_F(TenantProtectionTest, TheSamePasswordGetsAnExportHashAndKeepsItsTokens) {
  ASSERT_TRUE(Run(PasswordBinding("")).ok());
  const uint64_t version = tenant().users->Find("User:app")->password_version;
  EXPECT_THAT(Run(PasswordBinding("not a hash")), HasReason(ErrorReason::UNACCEPTABLE_CREDENTIAL));
  ASSERT_TRUE(Run(PasswordBinding(hash_)).ok());
  const Offset end = world_.next_offset();
  ASSERT_TRUE(Run(PasswordBinding("$2b$10$" + std::string(53, 'b'))).ok());
  EXPECT_EQ(world_.next_offset(), end);
  EXPECT_EQ(EtcdHashOf(tenant().FindBinding("User:app")->password()), hash_);
  EXPECT_EQ(tenant().users->Find("User:app")->password_version, version);
}

TEST_F(TenantProtectionTest, LevelTwelveStoresNothingNew) {
  ASSERT_TRUE(Run(Alteration("app", "2401")).ok());
  ASSERT_TRUE(Downgrade().ok());
  v1::AlterTenantRequest mixture = PasswordBinding(hash_);
  mixture.add_changes()->set_principal(std::string(kAnonymous));
  mixture.set_allow_anonymous(true);
  ASSERT_TRUE(Run(mixture).ok());
  ASSERT_EQ(GrantLease(1), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(MetadataLevelInUse(world_.image()), kMinMetadataLevel);
  EXPECT_TRUE(world_.image().tenants().vacated_ports.empty());
  EXPECT_EQ(ImageForBackup(world_.shared_image())->tenants().FindByName("app")->settings->secret(),
            tenant().settings->secret());
}

TEST_F(TenantProtectionTest, ADowngradeLosesNoHashAndNoLease) {
  ASSERT_TRUE(Run(PasswordBinding(hash_)).ok());
  EXPECT_FALSE(Downgrade().ok());
  v1::AlterTenantRequest removal = Alteration("app", "", "User:app");
  removal.mutable_changes(0)->set_removes_password(true);
  ASSERT_TRUE(Run(removal).ok());
  ASSERT_EQ(GrantLease(1), v1::TENANT_ERROR_NONE);
  EXPECT_FALSE(Downgrade().ok());
}

TEST_F(TenantProtectionTest, ABackupHasTheLongestLeaseAndNoSecret) {
  for (const int64_t ttl : {30, 301, 10}) {
    v1::TenantWrite write;
    write.mutable_grant()->set_lease_id(ttl);
    write.mutable_grant()->set_ttl_seconds(ttl);
    ASSERT_EQ(Write(write), v1::TENANT_ERROR_NONE);
  }
  const auto backup = ImageForBackup(world_.shared_image());
  const auto loaded = Reload(backup);
  EXPECT_EQ(loaded->StateHash(), backup->StateHash());
  EXPECT_EQ(loaded->tenants().FindByName("app")->settings->secret(), "");
  EXPECT_EQ(loaded->tenants().FindByName("app")->longest_lease_seconds, 30);
}

TEST_F(TenantProtectionTest, ATenantWithoutItsSecretNeedsLevelThirteen) {
  EXPECT_EQ(MetadataLevelInUse(world_.image()), kMinMetadataLevel);
  EXPECT_EQ(MetadataLevelInUse(*ImageForBackup(world_.shared_image())), kTenantProtectionLevel);
}

TEST_F(TenantProtectionTest, AnAnonymousTenantIsHeldAfterARestore) {
  ASSERT_TRUE(Run(Alteration("app", "2401")).ok());
  ASSERT_TRUE(Run(OpenCreation("2402")).ok());
  const auto restored = *RestoredImage(world_.shared_image(), RestoredBrokers::kHeldBack);
  EXPECT_TRUE(IsHeldUntilResume(*restored, *restored->tenants().FindByName("open")->settings,
                                /*generation=*/1));
}

}  // namespace
}  // namespace kvorum::tenants
