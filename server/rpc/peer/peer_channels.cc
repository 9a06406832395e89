#include "server/rpc/peer/peer_channels.h"

#include <algorithm>

#include "server/rpc/peer/peer_target.h"

namespace kvorum::rpc {

PeerConnectionPointer PeerChannels::Find(const raft::PeerAddress& address, TimePoint now) {
  const std::pair key(address.host, address.port);
  if (!places_.contains(key)) {
    MakeRoom();
  }
  Place& place = places_[key];
  // A channel is never withheld twice in a row, or an infrequent caller would never get it.
  if (place.connection != nullptr && place.held_back_until == TimePoint() && !place.is_looked_up &&
      now >= place.next_look_up &&
      (place.failing_since.has_value() || now - place.asked_at >= kIdleAfter) &&
      place.connection->channel->GetState(/*try_to_connect=*/false) != GRPC_CHANNEL_READY) {
    place.held_back_until = now + kLookUpPatience;
  }
  place.asked_at = now;
  if (now < place.held_back_until) {
    return nullptr;
  }
  place.held_back_until = TimePoint();
  return place.connection;
}

void PeerChannels::MakeRoom() {
  if (places_.size() >= kMaxPlaces) {
    places_.erase(std::min_element(
        places_.begin(), places_.end(),
        [](const auto& a, const auto& b) { return a.second.asked_at < b.second.asked_at; }));
  }
}

void PeerChannels::LookUp(const raft::PeerAddress& address, TimePoint now, HostLookup& lookup,
                          HostLookup::Done done) {
  const auto place = places_.find({address.host, address.port});
  if (place == places_.end() || place->second.is_looked_up || now < place->second.next_look_up) {
    return;
  }
  place->second.is_looked_up = true;
  if (const std::optional<SocketAddress> numeric = ParseNumeric(address.host, address.port)) {
    OnLookedUp(address, {*numeric}, now);
  } else if (!lookup.Start(address.host, address.port, std::move(done))) {
    OnLookedUp(address, {}, now);
  }
}

void PeerChannels::OnLookedUp(const raft::PeerAddress& address, SocketAddresses found,
                              TimePoint now) {
  const auto it = places_.find({address.host, address.port});
  if (it == places_.end()) {
    return;
  }
  Place& place = it->second;
  place.is_looked_up = false;
  place.held_back_until = std::min(place.held_back_until, now);
  place.next_look_up = now + kLookUpPause;
  const bool is_stale =
      place.failing_since.has_value() && now - *place.failing_since >= kStaleAfter;
  const bool has_moved =
      place.connection == nullptr || !AreSame(place.connection->addresses, found);
  if (!found.empty() && (has_moved || is_stale)) {
    place.connection = Connect(address, std::move(found));
    place.failing_since.reset();
  }
}

void PeerChannels::OnAnswered(const raft::PeerAddress& address) {
  const auto place = places_.find({address.host, address.port});
  if (place != places_.end()) {
    place->second.failing_since.reset();
  }
}

void PeerChannels::OnFailed(const raft::PeerAddress& address, TimePoint now) {
  const auto place = places_.find({address.host, address.port});
  if (place != places_.end() && !place->second.failing_since.has_value()) {
    place->second.failing_since = now;
  }
}

void PeerChannels::Reconnect(const raft::PeerAddress& address,
                             const PeerConnectionPointer& connection) {
  const auto place = places_.find({address.host, address.port});
  if (place != places_.end() && place->second.connection == connection) {
    place->second.connection = Connect(address, connection->addresses);
  }
}

PeerConnectionPointer PeerChannels::Connect(const raft::PeerAddress& address,
                                            SocketAddresses addresses) {
  auto connection = std::make_shared<PeerConnection>();
  connection->channel = OpenPeerChannel(address, addresses, *security_);
  connection->stub = v1::RaftService::NewStub(connection->channel);
  connection->addresses = std::move(addresses);
  return connection;
}

}  // namespace kvorum::rpc
