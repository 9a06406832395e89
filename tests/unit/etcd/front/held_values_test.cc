#include "server/etcd/front/held_values.h"

#include <gtest/gtest.h>

#include <string>

#include "server/metadata/tenants/memory_use.h"
#include "tests/unit/commands/tenant_world.h"

namespace kvorum::tenants {
namespace {

class HeldValuesTest : public TenantWorld {
 protected:
  HeldValuesTest() {
    for (const char* key : {"a", "b", "c"}) {
      Overwrite(key);
    }
  }

  void Overwrite(const std::string& key) {
    EXPECT_EQ(Put(key, std::string(100'000, 'v')), v1::TENANT_ERROR_NONE);
  }

  void TrimAll() {
    EXPECT_EQ(Put("last", ""), v1::TENANT_ERROR_NONE);
    TrimTo(keyspace().revision().value());
  }
};

TEST_F(HeldValuesTest, AValueOfTheCopyCountsOnceTheHistoryHasDroppedIt) {
  const int64_t of_one = MemoryOfKeys(keyspace()) / 3;
  etcd::HeldValues held(keyspace());
  Overwrite("a");
  Overwrite("a");
  ASSERT_EQ(Delete("b"), v1::TENANT_ERROR_NONE);
  EXPECT_EQ(held.Measure(keyspace()), 0);
  TrimAll();
  EXPECT_EQ(held.Measure(keyspace()), 2 * of_one);
}

TEST_F(HeldValuesTest, AllValuesCountAfterAGapInTheHistory) {
  const int64_t of_all = MemoryOfKeys(keyspace());
  etcd::HeldValues held(keyspace());
  Overwrite("a");
  TrimAll();
  EXPECT_EQ(held.Measure(keyspace()), of_all);
}

}  // namespace
}  // namespace kvorum::tenants
