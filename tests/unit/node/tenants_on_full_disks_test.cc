// Tests whose disks decide that the tenants' histories are cut.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/metadata/tenants/tenant.h"
#include "tests/unit/node/test_cluster.h"

namespace kvorum {
namespace {

using std::chrono::seconds;

class TenantsOnFullDisksTest : public testing::Test {
 protected:
  static constexpr int64_t kDiskBytes = 100'000'000;
  static constexpr int64_t kReserveBytes = 10'000'000;

  // Gives a tenant a history of about 1 MB, which is old enough to be trimmed.
  void SetUp() override {
    cluster_.base_config.disk_space.reserve_bytes = kReserveBytes;
    cluster_.base_config.controller.bootstrap_metadata_level = kMaxMetadataLevel;
    cluster_.StartAll();
    for (int32_t id = 1; id <= 3; ++id) {
      SetFree(id, kDiskBytes);
    }
    leader_ = cluster_.Elect();
    v1::CreateTenantRequest creation;
    creation.set_name("app");
    creation.add_bindings()->set_principal("User:app");
    const CommandAnswer created = cluster_.Submit(leader_, creation);
    cluster_.Settle();
    ASSERT_TRUE(created->is_ok()) << created->status();
    for (int i = 0; i < 10; ++i) {
      Overwrite();
    }
    cluster_.RunFor(seconds(10));
    history_bytes_ = tenant().keyspace.history_bytes();
    ASSERT_GT(history_bytes_, 900'000);
  }

  void Overwrite() {
    v1::TenantWrite write;
    write.set_tenant_id(tenant().id().value());
    write.set_principal("User:app");
    v1::TenantTransaction::Put& put = *write.mutable_transaction()->add_success()->mutable_put();
    put.set_key("key");
    put.set_value(std::string(100'000, 'v'));
    std::vector<ForwardedWrite> writes;
    writes.push_back({std::move(write), std::make_shared<OneWayFlag>(), [](const auto&) {}});
    cluster_.at(leader_).node().forwarder().Submit(cluster_.now, std::move(writes));
    cluster_.Settle();
  }

  void SetFree(int32_t id, int64_t bytes) {
    cluster_.at(id).storage().SetSpace(
        {.size_bytes = kDiskBytes, .free_bytes = bytes, .needed_bytes = 100'000});
  }

  const tenants::Tenant& tenant() {
    return *cluster_.at(leader_).node().committed_image()->tenants().FindByName("app");
  }

  TestCluster cluster_{3};
  int32_t leader_ = 0;
  int64_t history_bytes_ = 0;
};

TEST_F(TenantsOnFullDisksTest, TheLeadersOwnDiskCutsNoHistory) {
  SetFree(leader_, kReserveBytes + 100'000);
  cluster_.RunFor(seconds(10));
  ASSERT_EQ(cluster_.at(leader_).node().disk_space().level(), DiskLevel::kLow);
  SetFree(leader_, 200'000);
  cluster_.RunFor(seconds(15));
  EXPECT_NE(cluster_.Elect(), leader_);
  EXPECT_EQ(tenant().keyspace.history_bytes(), history_bytes_);
}

TEST_F(TenantsOnFullDisksTest, HistoriesAreCutToTheSpaceOfAMajority) {
  for (int32_t id = 1; id <= 3; ++id) {
    SetFree(id, id == leader_ ? kDiskBytes : kReserveBytes + 700'000);
  }
  cluster_.RunFor(seconds(15));
  EXPECT_LT(tenant().keyspace.history_bytes(), 700'000);
  EXPECT_GT(tenant().keyspace.history_bytes(), 300'000);
  EXPECT_FALSE(cluster_.at(leader_).node().is_read_only());
}

}  // namespace
}  // namespace kvorum
