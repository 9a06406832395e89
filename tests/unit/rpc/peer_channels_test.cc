#include "server/rpc/peer/peer_channels.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace kvorum::rpc {
namespace {

// A peer that was found at 127.0.0.2. No call is made, so its channel is not connected.
class PeerChannelsTest : public ::testing::Test {
 protected:
  PeerChannelsTest() {
    Find();
    Answer("127.0.0.2");
  }

  PeerConnectionPointer Find() { return channels_.Find(peer_, now_); }
  void Answer(const std::string& address) {
    channels_.OnLookedUp(peer_, {ParseNumeric(address, peer_.port).value()}, now_);
  }

  const raft::PeerAddress peer_{"peer", 7401};
  TimePoint now_ = TimePoint() + std::chrono::hours(1);
  PeerChannels channels_{Security::None()};
};

TEST_F(PeerChannelsTest, AnIdlePeerIsLookedUpBeforeTheNextCall) {
  const PeerConnectionPointer old = Find();
  now_ += PeerChannels::kIdleAfter;
  EXPECT_EQ(Find(), nullptr);
  Answer("127.0.0.3");
  EXPECT_NE(Find(), nullptr);
  EXPECT_NE(Find(), old);
}

TEST_F(PeerChannelsTest, APeerInUseIsLookedUpOnlyAfterAFailure) {
  const PeerConnectionPointer old = Find();
  now_ += PeerChannels::kLookUpPause;
  EXPECT_EQ(Find(), old);
  channels_.OnFailed(peer_, now_);
  EXPECT_EQ(Find(), nullptr);
  channels_.OnLookedUp(peer_, {}, now_);
  EXPECT_EQ(Find(), old) << "a name that is missing takes no address away";
}

TEST_F(PeerChannelsTest, ACallerThatAsksSeldomGetsThroughTheSecondTime) {
  now_ += PeerChannels::kIdleAfter;
  EXPECT_EQ(Find(), nullptr);
  Answer("127.0.0.2");
  now_ += PeerChannels::kIdleAfter;
  EXPECT_NE(Find(), nullptr);
}

TEST_F(PeerChannelsTest, ASilentNameServerHoldsAPeerBackOnce) {
  const PeerConnectionPointer old = Find();
  channels_.OnFailed(peer_, now_);
  now_ += PeerChannels::kLookUpPause;
  EXPECT_EQ(Find(), nullptr);
  HostLookup lookup([](const std::string&, uint16_t) { return SocketAddresses(); });
  channels_.LookUp(peer_, now_, lookup, [](const SocketAddresses&) {});  // the answer is dropped
  EXPECT_EQ(Find(), nullptr);
  now_ += PeerChannels::kLookUpPatience;
  EXPECT_EQ(Find(), old);
  now_ += PeerChannels::kStaleAfter;
  EXPECT_EQ(Find(), old);
}

}  // namespace
}  // namespace kvorum::rpc
