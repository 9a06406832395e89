#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/wire/api.h"
#include "server/kafka/wire/cluster_messages.h"

// The requests with which Kafka's tools change the voters, and KRaft's request for a vote.
namespace kvorum::kafka {

struct AddRaftVoterRequest {
  static constexpr Api kApi{80, "AddRaftVoter", 0, 1};
  using Response = UnregisterBrokerResponse;  // the same fields

  std::optional<std::string> cluster_id;
  int32_t timeout_ms = 0;
  int32_t voter_id = 0;
  Uuid directory_id;
  std::vector<ControllerListener> listeners;
  bool ack_when_committed = true;

  static void Fields(auto& m, auto& io) {
    io(m.cluster_id, m.timeout_ms, m.voter_id, m.directory_id, m.listeners);
    io.Since(1, m.ack_when_committed);
  }
};

struct RemoveRaftVoterRequest {
  static constexpr Api kApi{81, "RemoveRaftVoter", 0, 0};
  using Response = UnregisterBrokerResponse;  // the same fields

  std::optional<std::string> cluster_id;
  int32_t voter_id = 0;
  Uuid directory_id;

  static void Fields(auto& m, auto& io) { io(m.cluster_id, m.voter_id, m.directory_id); }
};

template <typename Partition>
struct VoteTopic {
  std::string name;
  std::vector<Partition> partitions;

  static void Fields(auto& m, auto& io) { io(m.name, m.partitions); }
};

struct VoteResponse {
  struct Partition {
    int32_t index = 0;
    int16_t error_code = 0;
    int32_t leader_id = -1;
    int32_t leader_epoch = 0;
    bool is_granted = false;

    static void Fields(auto& m, auto& io) {
      io(m.index, m.error_code, m.leader_id, m.leader_epoch, m.is_granted);
    }
  };
  struct NodeEndpoint {
    int32_t node_id = 0;
    std::string host;
    uint16_t port = 0;

    static void Fields(auto& m, auto& io) { io(m.node_id, m.host, m.port); }
  };
  int16_t error_code = 0;
  std::vector<VoteTopic<Partition>> topics;
  std::optional<std::vector<NodeEndpoint>> node_endpoints;

  static void Fields(auto& m, auto& io) { io(m.error_code, m.topics); }
  static void Tags(auto& m, auto tag) { tag(0, m.node_endpoints); }
};

struct VoteRequest {
  static constexpr Api kApi{52, "Vote", 2, 2};
  using Response = VoteResponse;

  struct Partition {
    int32_t index = 0;
    int32_t replica_epoch = 0;
    int32_t replica_id = 0;
    Uuid replica_directory_id;
    Uuid voter_directory_id;
    int32_t last_epoch = 0;
    int64_t last_offset = 0;
    bool is_pre_vote = false;

    static void Fields(auto& m, auto& io) {
      io(m.index, m.replica_epoch, m.replica_id, m.replica_directory_id, m.voter_directory_id,
         m.last_epoch, m.last_offset, m.is_pre_vote);
    }
  };
  std::optional<std::string> cluster_id;
  int32_t voter_id = -1;
  std::vector<VoteTopic<Partition>> topics;

  static void Fields(auto& m, auto& io) { io(m.cluster_id, m.voter_id, m.topics); }
};

}  // namespace kvorum::kafka
