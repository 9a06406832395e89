// How the leader shares memory among tenants.

#include "server/controller/tenants/tenant_room.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "server/metadata/tenants/memory_use.h"
#include "tests/unit/commands/tenant_world.h"

namespace kvorum::tenants {
namespace {

class TenantRoomTest : public TenantWorld {
 protected:
  TenantRoomTest() {
    EXPECT_TRUE(world_.Run(Creation("quiet")).ok());
    v1::TenantWrite write;
    AddPut(write, "key", "value");
    world_.Apply({DecideTransaction(quiet(), write.transaction(), slice_).record});
  }

  const Tenant& quiet() const { return *world_.image().tenants().FindByName("quiet"); }

  // Puts 100 KB, with 10 MB of memory for all data.
  void PutLarge(const std::string& key) {
    ASSERT_EQ(Put(key, std::string(100'000, 'v')), v1::TENANT_ERROR_NONE);
    above_ = room_.Update(world_.image(), {.memory_capacity = 10'000'000});
  }

  controller::TenantRoom room_;
  std::vector<TenantId> above_;
};

TEST_F(TenantRoomTest, TheLargestHistoryIsCutBeforeItsWriterIsSlowed) {
  while (above_.empty()) {
    PutLarge("a");
  }
  EXPECT_THAT(above_, ::testing::ElementsAre(tenant().id()));
  EXPECT_LT(room_.HistoryLimit(tenant()), keyspace().history_bytes());
  EXPECT_FALSE(room_.MustSlow(world_.image(), tenant()));
  while (!room_.MustSlow(world_.image(), tenant())) {
    ASSERT_LT(MemoryOfHistory(keyspace()), 5'000'000);
    PutLarge("a");
  }
  EXPECT_TRUE(room_.CheckMemory(world_.image(), tenant().id(), 100'000).ok());
  EXPECT_FALSE(room_.MustSlow(world_.image(), quiet()));
  EXPECT_EQ(room_.HistoryLimit(quiet()), quiet().settings->max_history_bytes());
}

TEST_F(TenantRoomTest, AWriterIsSlowedAtItsEstimate) {
  Limit(200'000, 200'000);
  while (!room_.MustSlow(world_.image(), tenant())) {
    ASSERT_LE(MemoryOfKeys(keyspace()) + MemoryOfHistory(keyspace()), 750'000);
    PutLarge("a");
  }
  EXPECT_GT(keyspace().history_bytes(), 400'000);
}

}  // namespace
}  // namespace kvorum::tenants
