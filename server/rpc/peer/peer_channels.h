#pragma once

#include <grpcpp/channel.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "kvorum/v1/raft.grpc.pb.h"
#include "server/base/time.h"
#include "server/net/host_lookup.h"
#include "server/raft/voter_set.h"
#include "server/rpc/transport/security.h"

namespace kvorum::rpc {

// A channel to one controller. Shared by the calls on it: it must die after their contexts.
struct PeerConnection {
  SocketAddresses addresses;
  std::shared_ptr<grpc::Channel> channel;
  std::unique_ptr<v1::RaftService::Stub> stub;
};
using PeerConnectionPointer = std::shared_ptr<PeerConnection>;

// The way to each place where a controller is said to listen, made of what its host's name last
// led to. A place that goes on failing is looked up again and again, and gets a fresh channel if it
// has moved. Owned by PeerClient, whose lock guards it.
class PeerChannels {
 public:
  explicit PeerChannels(std::shared_ptr<Security> security) : security_(std::move(security)) {}

  // Between two look-ups of a host that does not answer.
  static constexpr Duration kLookUpPause = std::chrono::milliseconds(500);
  // A channel that fails for so long is replaced even if the host has not moved. Longer than one
  // attempt to connect may take.
  static constexpr Duration kStaleAfter = std::chrono::seconds(5);
  // A host that nobody asked for during so long may have moved unnoticed.
  static constexpr Duration kIdleAfter = std::chrono::seconds(1);
  // How long a channel is held back for a look-up. Short: a silent name server must not cut a peer
  // off.
  static constexpr Duration kLookUpPatience = std::chrono::milliseconds(100);
  // Addresses are what others say; the one not asked for longest gives way.
  static constexpr size_t kMaxPlaces = 256;

  // Null: its host must be looked up first. That is also so for a failing or idle place that is not
  // connected: a container comes back at another address, and a call to the old one takes seconds
  // to fail.
  PeerConnectionPointer Find(const raft::PeerAddress& address, TimePoint now);

  // Looks its host up, unless that was done just now. A host that is an address is found at once;
  // else `done` is called on `lookup`'s thread, and must bring what it is given to OnLookedUp.
  void LookUp(const raft::PeerAddress& address, TimePoint now, HostLookup& lookup,
              HostLookup::Done done);
  void OnLookedUp(const raft::PeerAddress& address, SocketAddresses found, TimePoint now);

  void OnAnswered(const raft::PeerAddress& address);
  void OnFailed(const raft::PeerAddress& address, TimePoint now);

  void Clear() { places_.clear(); }

 private:
  struct Place {
    PeerConnectionPointer connection;
    TimePoint asked_at;
    TimePoint next_look_up;
    TimePoint held_back_until;               // zero again once `connection` was handed out
    bool is_looked_up = false;               // at this moment
    std::optional<TimePoint> failing_since;  // with this connection
  };

  PeerConnectionPointer Connect(const raft::PeerAddress& address, SocketAddresses addresses);
  void MakeRoom();

  const std::shared_ptr<Security> security_;
  std::map<std::pair<std::string, uint16_t>, Place> places_;
};

}  // namespace kvorum::rpc
