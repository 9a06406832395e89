#include "server/node/known_peers.h"

namespace kvorum {
namespace {

constexpr size_t kMaxEndpointBytes = 320;    // host of 255, port, brackets
constexpr size_t kMaxKnownEndpoints = 1024;  // further observers are not reported to clients
constexpr size_t kMaxKnownDisks = 1024;

}  // namespace

KnownPeers::KnownPeers(const ReplicaKey& self, const std::string& client_endpoint,
                       std::optional<raft::PeerAddress> kafka_endpoint)
    : self_(self) {
  endpoints_[self.node_id] = {client_endpoint, std::move(kafka_endpoint)};
  levels_[self.node_id] = LevelRange();
}

void KnownPeers::LearnEndpoints(NodeId peer, const std::optional<ReplicaKey>& key,
                                PeerEndpoints endpoints, const raft::VoterSet& voters) {
  if (peer < NodeId(0) || peer == self_.node_id || endpoints.client.empty() ||
      endpoints.client.size() > kMaxEndpointBytes) {
    return;
  }
  const raft::Voter* voter = voters.Find(peer);
  if (voter != nullptr && key.has_value() && *key != voter->key) {
    return;  // an observer with a voter's node id must not replace that voter's endpoint
  }
  if (voter == nullptr && endpoints_.size() >= kMaxKnownEndpoints && !endpoints_.contains(peer)) {
    return;
  }
  endpoints_[peer] = std::move(endpoints);
}

void KnownPeers::NoteProfile(const ReplicaKey& replica, const std::optional<KafkaProfile>& profile,
                             const raft::VoterSet& voters) {
  if (!profile.has_value()) {
    profiles_.erase(replica);
    return;
  }
  if (profiles_.size() >= kMaxKnownDisks) {  // running observers return with their next fetch
    std::erase_if(profiles_, [&](const auto& known) {
      return known.first != self_ && !voters.Contains(known.first);
    });
  }
  profiles_[replica] = *profile;
}

std::optional<KafkaProfile> KnownPeers::ProfileOf(const ReplicaKey& replica) const {
  const auto it = profiles_.find(replica);
  return it == profiles_.end() ? std::nullopt : std::optional(it->second);
}

void KnownPeers::NoteDisk(TimePoint now, const ReplicaKey& replica, raft::DiskState disk) {
  if (disks_.contains(replica) || disks_.size() < kMaxKnownDisks) {
    disks_[replica] = {disk, now};
  }
}

void KnownPeers::NoteOwnDisk(TimePoint now, bool has_room) {
  if (!has_room) {
    NoteDisk(now, self_, raft::DiskState::kNoRoom);
  } else if (const auto noted = disks_.find(self_);
             noted != disks_.end() && noted->second.disk == raft::DiskState::kNoRoom) {
    disks_.erase(noted);
  }
}

void KnownPeers::NoteMemory(const ReplicaKey& replica, int64_t capacity,
                            const raft::VoterSet& voters) {
  if (replica == self_ || voters.Contains(replica)) {
    memory_capacities_[replica.node_id] = capacity;
  }
}

int64_t KnownPeers::SmallestMemory(const raft::VoterSet& voters) const {
  int64_t smallest = 0;
  for (const auto& [id, capacity] : memory_capacities_) {
    if (capacity > 0 && voters.Find(id) != nullptr && (smallest == 0 || capacity < smallest)) {
      smallest = capacity;
    }
  }
  return smallest;
}

void KnownPeers::NoteLoading(const ReplicaKey& replica, bool is_loading) {
  if (!is_loading) {
    loading_.erase(replica);
    return;
  }
  if (loading_.size() >= kMaxKnownDisks) {
    loading_.clear();  // running replicas return with their next fetch
  }
  loading_.insert(replica);
}

void KnownPeers::NoteProcess(NodeId node, v1::ProcessHealth process) {
  if (process.ByteSizeLong() == 0) {
    processes_.erase(node);
  } else {
    processes_[node] = std::move(process);
  }
}

const v1::ProcessHealth* KnownPeers::ProcessOf(NodeId node) const {
  const auto found = processes_.find(node);
  return found == processes_.end() ? nullptr : &found->second;
}

void KnownPeers::NoteExposed(const ReplicaKey& replica, bool is_exposed) {
  if (!is_exposed) {
    exposed_.erase(replica);
    return;
  }
  if (exposed_.size() >= kMaxKnownDisks) {
    exposed_.clear();  // running replicas return with their next fetch
  }
  exposed_.insert(replica);
}

const PeerEndpoints& KnownPeers::EndpointsOf(NodeId node, Epoch since) const {
  const auto it = endpoints_.find(node);
  const bool is_known =
      it != endpoints_.end() && (node == self_.node_id || it->second.reported_in >= since);
  return is_known ? it->second : unknown_;
}

std::vector<VoterLevels> KnownPeers::LevelsOf(const raft::VoterSet& voters) const {
  std::vector<VoterLevels> levels;
  for (const auto& [id, voter] : voters.voters()) {
    const auto known = levels_.find(id);
    levels.push_back({id, known == levels_.end() ? std::nullopt : std::optional(known->second)});
    if (id == self_.node_id) {
      levels.back().levels = LevelRange();  // another process can send requests with this id
    }
    levels.back().profile = ProfileOf(voter.key);
    if (const std::optional<raft::PeerAddress>& address = EndpointsOf(id).kafka) {
      v1::KafkaVoter& kafka = levels.back().kafka.emplace();
      kafka.set_node_id(id.value());
      kafka.set_directory_id(voter.key.directory_id.ToBytes());
      kafka.set_host(address->host);
      kafka.set_port(address->port);
    }
  }
  return levels;
}

}  // namespace kvorum
