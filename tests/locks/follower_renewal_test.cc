#include <atomic>

#include "client/kvorum.h"
#include "tests/locks/lock_fixture.h"
#include "tests/support/delaying_relay.h"

namespace kvorum::testing {
namespace {

// Clients reach each controller only through a relay, whose address the controller advertises.
// Forwarding is off, because it would let every call reach the leader.
class FollowerRenewalTest : public LockFixture {
 protected:
  FollowerRenewalTest() : LockFixture(3) {
    const std::vector<int> ports = FreePorts(cluster_.size());
    for (int i = 0; i < cluster_.size(); ++i) {
      const std::string address = "127.0.0.1:" + std::to_string(ports[i]);
      relays_.push_back(
          std::make_unique<DelayingRelay>(ports[i], PortOf(cluster_.endpoint(i)), milliseconds(0)));
      cluster_.SetFlags(i, {"--client-advertised", address, "--request-forwarding=false"});
      relayed_endpoints_ += address + ",";
    }
    cluster_.StartAll();
  }

  std::vector<std::unique_ptr<DelayingRelay>> relays_;
  std::string relayed_endpoints_;
};

TEST_F(FollowerRenewalTest, AClientThatReachesOnlyFollowersKeepsItsLock) {
  constexpr seconds kTtl{4};
  const int leader = cluster_.WaitForLeader();
  ASSERT_GE(leader, 0);
  std::atomic<bool> is_lost = false;
  const auto kv = Connect(relayed_endpoints_);
  const auto lock =
      kv->Acquire(
            {.key = "job", .session = {.ttl = kTtl, .on_lost = [&is_lost] { is_lost = true; }}})
          .value();

  relays_[leader].reset();
  // The writes show that the leader is unreachable, and keep redirecting the client to it.
  const auto has_failed = [&] {
    return kv->client().PutEntry(MakePut("x", "1"), {.timeout = milliseconds(300)}).ok() || is_lost;
  };
  EXPECT_FALSE(Eventually(has_failed, 3 * kTtl)) << "lost: " << is_lost;
  EXPECT_TRUE(lock->IsHeld());
  EXPECT_EQ(WriteUnder(lock->number()), "OK");
}

}  // namespace
}  // namespace kvorum::testing
