// The measurement of the tenants' traffic.

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "server/etcd/front/traffic_meter.h"

namespace kvorum::etcd {
namespace {

using tenants::HeavyHitters;
using tenants::TrafficPrefixOf;

TEST(TrafficTest, APrefixHasAtMostTwoParts) {
  EXPECT_EQ(TrafficPrefixOf("/registry/pods/shop/web"), "/registry/pods/");
  EXPECT_EQ(TrafficPrefixOf("service/leader"), "service/");
  EXPECT_EQ(TrafficPrefixOf("/flat"), "/");
  EXPECT_EQ(TrafficPrefixOf("flat"), "");
  EXPECT_EQ(TrafficPrefixOf(std::string(1'000, 'k') + "/"), "");
}

TEST(TrafficTest, ALateHeavyHitterDisplacesNamesInBoundedSpace) {
  HeavyHitters hitters;
  for (int i = 0; i < 10'000; ++i) {
    hitters.Add(std::to_string(i), {.work = tenants::Work(10)});
    if (i >= 5'000) {
      hitters.Add("heavy", {.work = tenants::Work(2)});
    }
  }
  EXPECT_EQ(hitters.entries().size(), HeavyHitters::kCapacity);
  ASSERT_TRUE(hitters.entries().contains("heavy"));
  EXPECT_GT(hitters.entries().at("heavy").traffic.work.units(), 9'000);
}

TEST(TrafficTest, RatesCoverTheLastTwoWindows) {
  const TenantId tenant{7};
  TrafficMeter meter;
  const auto describe = [&](int second) {
    const TimePoint now = TimePoint(std::chrono::seconds(second));
    meter.Advance(now);
    v1::TenantTraffic traffic;
    meter.Describe(now, tenant, /*max_details=*/1, traffic);
    return traffic;
  };
  describe(0);
  meter.AccountOf(tenant).Charge({"User:many", "host", "a/"},
                                 {.calls = 40, .work = tenants::Work(40)});
  EXPECT_EQ(describe(5).total().calls(), 8);
  meter.AccountOf(tenant).Charge({"User:costly", "host", "b/"},
                                 {.calls = 8, .work = tenants::Work(80)});
  const v1::TenantTraffic both = describe(8);
  EXPECT_EQ(both.total().calls(), 6);
  ASSERT_EQ(both.users_size(), 1);
  EXPECT_EQ(both.users(0).name(), "User:costly");
  EXPECT_EQ(both.addresses(0).work(), 15);
  EXPECT_EQ(describe(10).total().work(), 16);
  EXPECT_EQ(describe(15).total().work(), 0);
}

}  // namespace
}  // namespace kvorum::etcd
