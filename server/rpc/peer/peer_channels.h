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

// A channel to one controller. Its calls share ownership, because it must outlive their contexts.
struct PeerConnection {
  SocketAddresses addresses;
  std::shared_ptr<grpc::Channel> channel;
  std::unique_ptr<v1::RaftService::Stub> stub;
};
using PeerConnectionPointer = std::shared_ptr<PeerConnection>;

// Keeps a channel for each controller endpoint, built from the last resolved addresses. A failing
// endpoint is resolved repeatedly and gets a new channel if its addresses change. Owned by
// PeerClient, whose lock guards it.
class PeerChannels {
 public:
  explicit PeerChannels(std::shared_ptr<Security> security) : security_(std::move(security)) {}

  // The time between lookups of an unreachable host.
  static constexpr Duration kLookUpPause = std::chrono::milliseconds(500);
  // A channel that fails for this long is replaced even if its addresses are unchanged. This
  // exceeds the duration of one connection attempt.
  static constexpr Duration kStaleAfter = std::chrono::seconds(5);
  // A host that was unused for this long may have changed its address unnoticed.
  static constexpr Duration kIdleAfter = std::chrono::seconds(1);
  // How long a channel is withheld during a lookup. It is short, so that an unresponsive name
  // server cannot cut off a peer.
  static constexpr Duration kLookUpPatience = std::chrono::milliseconds(100);
  // Endpoints come from peers, so their number is limited. The least recently used is evicted.
  static constexpr size_t kMaxPlaces = 256;

  // Returns the connection, or null if the host must be resolved first. That includes a
  // disconnected endpoint that is failing or idle, because a container can restart at a new address
  // and a call to the old one takes seconds to fail.
  PeerConnectionPointer Find(const raft::PeerAddress& address, TimePoint now);

  // Resolves the host, unless that was done recently. A numeric host is resolved at once. Otherwise
  // `done` is called on a thread of `lookup` and must pass its result to OnLookedUp.
  void LookUp(const raft::PeerAddress& address, TimePoint now, HostLookup& lookup,
              HostLookup::Done done);
  void OnLookedUp(const raft::PeerAddress& address, SocketAddresses found, TimePoint now);

  void OnAnswered(const raft::PeerAddress& address);
  void OnFailed(const raft::PeerAddress& address, TimePoint now);

  // Replaces `connection` with a new one to the same addresses, unless it was already replaced.
  void Reconnect(const raft::PeerAddress& address, const PeerConnectionPointer& connection);

  void Clear() { places_.clear(); }

 private:
  struct Place {
    PeerConnectionPointer connection;
    TimePoint asked_at;
    TimePoint next_look_up;
    TimePoint held_back_until;               // zero again once `connection` was handed out
    bool is_looked_up = false;               // a lookup is in progress
    std::optional<TimePoint> failing_since;  // with this connection
  };

  PeerConnectionPointer Connect(const raft::PeerAddress& address, SocketAddresses addresses);
  void MakeRoom();

  const std::shared_ptr<Security> security_;
  std::map<std::pair<std::string, uint16_t>, Place> places_;
};

}  // namespace kvorum::rpc
