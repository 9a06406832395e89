// The commands that manage and import tenants.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/commands/tenant_world.h"

namespace kvorum::tenants {
namespace {

class TenantCommandsTest : public TenantWorld {
 protected:
  static v1::ImportTenantRequest Step(uint64_t id = 1) {
    v1::ImportTenantRequest request;
    request.set_name("app");
    request.set_import_id(id);
    return request;
  }

  absl::Status Begin(int64_t revision, uint64_t id = 1) {
    v1::ImportTenantRequest request = Step(id);
    request.mutable_begin()->set_revision(revision);
    return world_.Run(request).status();
  }

  absl::Status Load(const std::string& name, int64_t modified, int64_t lease = 0) {
    v1::ImportTenantRequest request = Step();
    v1::TenantKey& key = *request.mutable_content()->add_keys();
    key.set_key(name);
    key.set_create_revision(2);
    key.set_mod_revision(modified);
    key.set_version(2);
    key.set_lease(lease);
    return world_.Run(request).status();
  }

  absl::Status FinishAt(int64_t wall_ms, int64_t keys) {
    v1::ImportTenantRequest request = Step();
    request.mutable_finish()->set_key_count(keys);
    CommandContext context = world_.context();
    context.wall_ms = wall_ms;
    const auto result = Execute(context, request);
    if (result.ok()) {
      world_.Apply(result->records);
    }
    return result.status();
  }

  static constexpr int64_t kEarly2025Ms = 1'735'689'600'000 + 1'000;
};

TEST_F(TenantCommandsTest, NamesAndPrincipalsAreUniqueUntilTheDeletion) {
  EXPECT_THAT(world_.Run(Creation("app")), HasReason(ErrorReason::DUPLICATE_RESOURCE));
  v1::CreateTenantRequest other = Creation("app");
  other.set_name("other");
  EXPECT_THAT(world_.Run(other), HasReason(ErrorReason::DUPLICATE_RESOURCE));
  v1::DeleteTenantRequest deletion;
  deletion.set_name("app");
  const TenantId old_id = tenant().id();
  ASSERT_TRUE(world_.Run(deletion).ok());
  EXPECT_THAT(world_.Run(deletion), HasReason(ErrorReason::RESOURCE_NOT_FOUND));
  ASSERT_TRUE(world_.Run(Creation("app")).ok());
  EXPECT_NE(tenant().id(), old_id);
  EXPECT_EQ(Reload(world_.shared_image())->StateHash(), world_.image().StateHash());
}

TEST_F(TenantCommandsTest, BadInputIsRefused) {
  for (const std::string& name : {std::string(), std::string("a b"), std::string(64, 'a')}) {
    EXPECT_THAT(world_.Run(Creation(name)), HasReason(ErrorReason::INVALID_REQUEST)) << name;
  }
  v1::CreateTenantRequest request = Creation("other");
  for (const char* principal : {"", "other", "User:*", "Group:other"}) {
    request.mutable_bindings(0)->set_principal(principal);
    EXPECT_THAT(world_.Run(request), HasReason(ErrorReason::INVALID_REQUEST)) << principal;
  }
  request = Creation("other");
  request.mutable_limits()->set_max_bytes(-1);
  EXPECT_THAT(world_.Run(request), HasReason(ErrorReason::INVALID_REQUEST));
  request = Creation("other");
  request.mutable_bindings(0)->mutable_password()->set_iterations(1);
  EXPECT_THAT(world_.Run(request), HasReason(ErrorReason::UNACCEPTABLE_CREDENTIAL));
}

TEST_F(TenantCommandsTest, TheLeaderChecksTheBindingAgain) {
  v1::AlterTenantRequest alter;
  alter.set_name("app");
  alter.add_bind()->set_principal("User:app");
  alter.mutable_bind(0)->set_read_only(true);
  ASSERT_TRUE(world_.Run(alter).ok());
  EXPECT_TRUE(world_.Plan(alter)->records.empty());
  EXPECT_EQ(Put("a", "v"), v1::TENANT_ERROR_DENIED);
  alter.mutable_bind(0)->set_read_only(false);
  ASSERT_TRUE(world_.Run(alter).ok());
  EXPECT_EQ(Put("a", "v"), v1::TENANT_ERROR_NONE);
  v1::BlockPrincipalRequest block;
  block.set_principal("User:app");
  ASSERT_TRUE(world_.Run(block).ok());
  EXPECT_EQ(Put("a", "v"), v1::TENANT_ERROR_DENIED);
}

TEST_F(TenantCommandsTest, ATenantExcludesKafka) {
  v1::EnableKafkaRequest kafka;
  kafka.set_release("4.1");
  kafka.set_min_insync_replicas(1);
  EXPECT_THAT(MessageOf(world_.Run(kafka).status()), ::testing::HasSubstr("tenants"));
}

TEST_F(TenantCommandsTest, AnImportKeepsTheFieldsAndJumps) {
  ASSERT_TRUE(Begin(900).ok());
  EXPECT_EQ(Put("a", "v"), v1::TENANT_ERROR_NOT_SERVING);
  EXPECT_THAT(Load("a", 901), HasReason(ErrorReason::INVALID_REQUEST));
  EXPECT_THAT(Load("a", 5, /*lease=*/3), HasReason(ErrorReason::INVALID_REQUEST));
  ASSERT_TRUE(Load("a", 5).ok());
  const uint64_t hash = world_.image().StateHash();
  ASSERT_TRUE(Load("a", 5).ok());
  EXPECT_EQ(world_.image().StateHash(), hash);
  EXPECT_THAT(FinishAt(kEarly2025Ms, 2), HasReason(ErrorReason::INVALID_REQUEST));
  ASSERT_TRUE(FinishAt(kEarly2025Ms, 1).ok());
  EXPECT_EQ(keyspace().revision(), Revision(100'000));
  EXPECT_EQ(keyspace().trimmed(), keyspace().revision());
  ASSERT_EQ(Put("a", "v"), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(keyspace().keys().front().value.fields(),
            (KeyVersion::Fields{Revision(2), Revision(100'001), 3, kNoLease, 0}));
  EXPECT_THAT(Begin(900), HasReason(ErrorReason::INVALID_REQUEST));  // it is not empty
}

TEST_F(TenantCommandsTest, ALaterImportKeepsTheBaseIfTheJumpExceedsItsFile) {
  ASSERT_TRUE(Begin(1'000'000'000'000).ok());
  ASSERT_TRUE(FinishAt(kEarly2025Ms, 0).ok());
  ASSERT_TRUE(Begin(keyspace().revision().value()).ok());
  ASSERT_TRUE(FinishAt(kEarly2025Ms + 1'000, 0).ok());
  EXPECT_EQ(keyspace().revision(), Revision(1'000'000'200'000));
  // With a clock that has gone back, the revision still rises.
  ASSERT_TRUE(Begin(5).ok());
  ASSERT_TRUE(FinishAt(kEarly2025Ms, 0).ok());
  EXPECT_EQ(keyspace().revision(), Revision(1'001'000'200'000));
}

TEST_F(TenantCommandsTest, AFirstImportKeepsTheBaseIfTheJumpExceedsItsFile) {
  ASSERT_TRUE(Begin(99'999).ok());
  ASSERT_TRUE(FinishAt(kEarly2025Ms, 0).ok());
  EXPECT_EQ(tenant().settings->base_revision(), 0) << "an earlier backup restores above this";
}

TEST_F(TenantCommandsTest, ASecondImportEndsTheFirst) {
  ASSERT_TRUE(Begin(900).ok());
  ASSERT_TRUE(Begin(900, /*id=*/2).ok());
  EXPECT_THAT(Load("a", 5), HasReason(ErrorReason::INVALID_REQUEST));
}

}  // namespace
}  // namespace kvorum::tenants
