#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kvorum/v1/quorum.pb.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/metadata/metadata_level.h"
#include "server/raft/messages.h"
#include "server/raft/voter_set.h"

namespace kvorum {

// The listeners that a controller has reported.
struct PeerEndpoints {
  std::string client;  // host:port; empty if it is unknown
  std::optional<raft::PeerAddress> kafka = std::nullopt;
  Epoch reported_in{};
};

// A replica's disk state that was learned without a Fetch. It applies until a Fetch arrives.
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
  std::string other_directory_id{};  // set if the node answers there with this data directory
};
using AddressFailures = std::map<NodeId, AddressFailure>;

// Tracks the client endpoint and the supported metadata levels that each controller reports in its
// Raft headers, and the known states of their disks. Owned by Node; loop thread only.
class KnownPeers {
 public:
  KnownPeers(const ReplicaKey& self, const std::string& client_endpoint,
             std::optional<raft::PeerAddress> kafka_endpoint = std::nullopt);

  // Records a header from node `peer`. `key` is the sender's replica key if the header has one, as
  // request headers do. `epoch` is the sender's epoch in that message.
  template <typename Header>
  void Learn(NodeId peer, const std::optional<ReplicaKey>& key, Epoch epoch, const Header& header,
             const raft::VoterSet& voters) {
    LearnEndpoints(peer, key, {header.client_endpoint, header.kafka_endpoint, epoch}, voters);
    if (voters.Find(peer) != nullptr && header.max_metadata_level > 0) {
      levels_[peer] = {header.min_metadata_level, header.max_metadata_level};
    }
  }
  void NoteProfile(const ReplicaKey& replica, const std::optional<KafkaProfile>& profile,
                   const raft::VoterSet& voters);
  std::optional<KafkaProfile> ProfileOf(const ReplicaKey& replica) const;
  void NoteDisk(TimePoint now, const ReplicaKey& replica, raft::DiskState disk);
  // Records whether the local disk has enough free space.
  void NoteOwnDisk(TimePoint now, bool has_room);
  // Records how many bytes of data `replica` can hold, if it is this node or a voter.
  void NoteMemory(const ReplicaKey& replica, int64_t capacity, const raft::VoterSet& voters);
  // Returns the least that any of `voters` has reported, or 0 if none has.
  int64_t SmallestMemory(const raft::VoterSet& voters) const;
  // Records whether `replica` is still loading its metadata.
  void NoteLoading(const ReplicaKey& replica, bool is_loading);
  bool IsLoading(const ReplicaKey& replica) const { return loading_.contains(replica); }
  // Records whether untrusted callers can read the data of `replica`.
  void NoteExposed(const ReplicaKey& replica, bool is_exposed);
  const std::set<ReplicaKey>& exposed() const { return exposed_; }
  // Records the faults that this node or a voter has reported about its own process.
  void NoteProcess(NodeId node, v1::ProcessHealth process);
  // Returns null if no fault is known.
  const v1::ProcessHealth* ProcessOf(NodeId node) const;
  // The observer that the operator has declared as the standby, if any.
  void set_standby(std::optional<NodeId> node) { standby_ = node; }
  std::optional<NodeId> standby() const { return standby_; }
  // Replaces the results of the previous round of address checks.
  void SetAddressFailures(AddressFailures failures) { address_failures_ = std::move(failures); }
  const AddressFailures& address_failures() const { return address_failures_; }

  const ReplicaKey& self() const { return self_; }
  // Returns the listeners of `node`, which are empty unless it has reported them in epoch `since`
  // or later. A hint at a leader must pass its epoch, because it may have moved before its
  // election.
  const PeerEndpoints& EndpointsOf(NodeId node, Epoch since = Epoch(0)) const;
  const std::map<ReplicaKey, NotedDisk>& disks() const { return disks_; }
  std::vector<VoterLevels> LevelsOf(const raft::VoterSet& voters) const;

 private:
  void LearnEndpoints(NodeId peer, const std::optional<ReplicaKey>& key, PeerEndpoints endpoints,
                      const raft::VoterSet& voters);

  const ReplicaKey self_;
  const PeerEndpoints unknown_{};
  std::map<NodeId, PeerEndpoints> endpoints_;  // of all voters and a limited number of observers
  std::map<NodeId, LevelRange> levels_;        // of voters
  std::map<ReplicaKey, NotedDisk> disks_;
  std::map<ReplicaKey, KafkaProfile> profiles_;
  std::map<NodeId, int64_t> memory_capacities_;
  std::set<ReplicaKey> loading_;
  std::set<ReplicaKey> exposed_;
  AddressFailures address_failures_;
  std::map<NodeId, v1::ProcessHealth> processes_;
  std::optional<NodeId> standby_;
};

}  // namespace kvorum
