#include "server/net/host_lookup.h"

#include <gtest/gtest.h>

#include <future>
#include <string>

#include "server/rpc/peer/peer_target.h"

namespace kvorum::rpc {
namespace {

SocketAddress Numeric(const std::string& host, uint16_t port = 7401) {
  return ParseNumeric(host, port).value();
}

TEST(HostLookupTest, AddressesNeedNoLookUp) {
  EXPECT_TRUE(ParseNumeric("127.0.0.1", 1).has_value());
  EXPECT_TRUE(ParseNumeric("::1", 1).has_value());
  EXPECT_FALSE(ParseNumeric("localhost", 1).has_value());
  EXPECT_FALSE(ParseNumeric("127.1", 1).has_value());
}

TEST(HostLookupTest, TheOrderOfAddressesMeansNothing) {
  EXPECT_TRUE(AreSame({Numeric("1.2.3.4"), Numeric("::1")}, {Numeric("::1"), Numeric("1.2.3.4")}));
  EXPECT_FALSE(AreSame({Numeric("1.2.3.4")}, {Numeric("1.2.3.5")}));
  EXPECT_FALSE(AreSame({Numeric("1.2.3.4")}, {Numeric("1.2.3.4"), Numeric("::1")}));
}

TEST(HostLookupTest, TargetsAreNumeric) {
  EXPECT_EQ(PeerTarget(Numeric("1.2.3.4")), "ipv4:1.2.3.4:7401");
  EXPECT_EQ(PeerTarget(Numeric("::1")), "ipv6:%5B::1%5D:7401");
}

TEST(HostLookupTest, FamiliesAlternateAndKeepTheirOrder) {
  EXPECT_EQ(AlternateFamilies({Numeric("::1"), Numeric("::2"), Numeric("::3"), Numeric("::4"),
                               Numeric("1.2.3.4"), Numeric("1.2.3.5")}),
            (SocketAddresses{Numeric("::1"), Numeric("1.2.3.4"), Numeric("::2"), Numeric("1.2.3.5"),
                             Numeric("::3"), Numeric("::4")}));
}

TEST(HostLookupTest, SilentNameServerHoldsNobodyUp) {
  std::promise<void> answer;
  std::promise<void> ended;
  {
    HostLookup lookup([answered = answer.get_future().share(), &ended](const auto&, uint16_t port) {
      answered.wait();
      ended.set_value();
      return SocketAddresses{Numeric("127.0.0.1", port)};
    });
    ASSERT_TRUE(lookup.Start("name", 1, [](const SocketAddresses&) { FAIL() << "after Stop"; }));
  }
  answer.set_value();
  ended.get_future().wait();
}

TEST(HostLookupTest, WhoMayWaitGetsAnAnswerWithinTheLimit) {
  EXPECT_EQ(ResolveWithin("127.0.0.1", 1, Duration::zero()).size(), 1U);
  EXPECT_FALSE(ResolveWithin("localhost", 1, std::chrono::seconds(10)).empty());
  EXPECT_TRUE(ResolveWithin("name.invalid", 1, std::chrono::seconds(1)).empty());
}

}  // namespace
}  // namespace kvorum::rpc
