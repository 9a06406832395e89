#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/metadata/metadata_level.h"
#include "server/raft/messages.h"
#include "server/raft/voter_set.h"

namespace kvorum {

// What was found out about a replica's disk otherwise than by a Fetch, until one comes.
struct NotedDisk {
  raft::DiskState disk = raft::DiskState::kUnknown;
  TimePoint at;
};

// A failed check of the address that the voter set has for a voter.
struct AddressFailure {
  raft::PeerAddress address;
  std::string cause;
  bool has_empty_directory = false;  // the node answers there, but has joined no cluster
  TimePoint since;                   // of the first of the consecutive failed checks
};
using AddressFailures = std::map<NodeId, AddressFailure>;

// Where the controllers are and what they can do: each says in every header where its clients go
// and which levels of metadata it can work with. Beside it, what was found out about their disks.
// Owned by Node; loop thread only.
class KnownPeers {
 public:
  KnownPeers(const ReplicaKey& self, const std::string& client_endpoint,
             std::optional<raft::PeerAddress> kafka_endpoint = std::nullopt);

  // `header` came from node `peer`; `key` is its replica where the header names it, as a request's
  // does.
  template <typename Header>
  void Learn(NodeId peer, const std::optional<ReplicaKey>& key, const Header& header,
             const raft::VoterSet& voters) {
    LearnEndpoint(peer, key, header.client_endpoint, header.kafka_endpoint, voters);
    if (voters.Find(peer) != nullptr) {
      // A release that says nothing knows the first level.
      levels_[peer] = {std::max(header.min_metadata_level, kMinMetadataLevel),
                       std::max(header.max_metadata_level, kMinMetadataLevel)};
    }
  }
  void NoteDisk(TimePoint now, const ReplicaKey& replica, raft::DiskState disk);
  // Of this node's own disk, as measured.
  void NoteOwnDisk(TimePoint now, bool has_room);
  // Replaces the results of the previous round of address checks.
  void SetAddressFailures(AddressFailures failures) { address_failures_ = std::move(failures); }
  const AddressFailures& address_failures() const { return address_failures_; }

  const ReplicaKey& self() const { return self_; }
  // Where clients reach `node`, host:port; empty: not known.
  std::string EndpointOf(NodeId node) const;
  // Returns the Kafka listener of `node`, or nullopt if it has reported none.
  std::optional<raft::PeerAddress> KafkaEndpointOf(NodeId node) const;
  const std::map<ReplicaKey, NotedDisk>& disks() const { return disks_; }
  std::vector<VoterLevels> LevelsOf(const raft::VoterSet& voters) const;

 private:
  void LearnEndpoint(NodeId peer, const std::optional<ReplicaKey>& key, const std::string& endpoint,
                     const std::optional<raft::PeerAddress>& kafka_endpoint,
                     const raft::VoterSet& voters);

  const ReplicaKey self_;
  std::map<NodeId, std::string> endpoints_;  // of voters, and of observers as far as there is room
  std::map<NodeId, raft::PeerAddress> kafka_endpoints_;  // of nodes in endpoints_
  std::map<NodeId, LevelRange> levels_;                  // of voters
  std::map<ReplicaKey, NotedDisk> disks_;
  AddressFailures address_failures_;
};

}  // namespace kvorum
