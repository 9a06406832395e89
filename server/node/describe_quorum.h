#pragma once

#include "kvorum/v1/quorum.pb.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/commands/common/command.h"
#include "server/node/known_peers.h"
#include "server/raft/raft_core.h"

namespace kvorum {

// Raft's view of the quorum as the API shows it (KIP-595 "DescribeQuorum"). Fills all but the
// header and what raft does not know.
v1::DescribeQuorumResponse DescribeQuorum(const raft::RaftDescription& raft,
                                          const KnownPeers& peers, TimePoint now);

// Returns the inputs of the health model for brokers and partitions. The cost is linear in the
// number of brokers.
v1::DataPlaneStatus DescribeDataPlane(const MetadataImage& image, const BrokerLiveness& liveness,
                                      uint64_t generation);

// The controllers and where they are reached. Fills all but the header.
v1::DescribeClusterResponse DescribeCluster(const raft::RaftDescription& raft,
                                            const KnownPeers& peers);

// False only if `replica` is surely no voter: of no set that may count, as far as is known here.
bool MayBeVoter(const raft::RaftDescription& raft, const ReplicaKey& replica);

v1::QuorumVoter MakeQuorumVoter(const raft::Voter& voter);
v1::QuorumView MakeQuorumView(const raft::VoterSet& voters);

// The result has the time and the counts only if `with_contents` is true.
v1::GenerationSummary SummarizeGeneration(const MetadataImage& image, uint64_t generation,
                                          bool with_contents);

}  // namespace kvorum
