#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/wire/api.h"

// The requests with which a broker's Raft client reads the metadata log.
namespace kvorum::kafka {

struct SnapshotPosition {
  int64_t end_offset = -1;
  int32_t epoch = -1;

  static void Fields(auto& m, auto& io) { io(m.end_offset, m.epoch); }
};

struct LeaderAndEpoch {
  int32_t leader_id = -1;
  int32_t leader_epoch = -1;

  static void Fields(auto& m, auto& io) { io(m.leader_id, m.leader_epoch); }
};

struct FetchResponse {
  struct DivergingEpoch {
    int32_t epoch = -1;
    int64_t end_offset = -1;

    static void Fields(auto& m, auto& io) { io(m.epoch, m.end_offset); }
  };
  struct AbortedTransaction {
    int64_t producer_id = 0;
    int64_t first_offset = 0;

    static void Fields(auto& m, auto& io) { io(m.producer_id, m.first_offset); }
  };
  struct Partition {
    int32_t index = 0;
    int16_t error_code = 0;
    int64_t high_watermark = -1;
    int64_t last_stable_offset = -1;
    int64_t log_start_offset = -1;
    std::optional<std::vector<AbortedTransaction>> aborted_transactions;
    int32_t preferred_read_replica = -1;
    std::optional<Bytes> records = Bytes();
    std::optional<DivergingEpoch> diverging_epoch;
    std::optional<LeaderAndEpoch> current_leader;
    std::optional<SnapshotPosition> snapshot_id;

    static void Fields(auto& m, auto& io) {
      io(m.index, m.error_code, m.high_watermark, m.last_stable_offset, m.log_start_offset,
         m.aborted_transactions, m.preferred_read_replica, m.records);
    }
    static void Tags(auto& m, auto tag) {
      tag(0, m.diverging_epoch);
      tag(1, m.current_leader);
      tag(2, m.snapshot_id);
    }
  };
  struct Topic {
    Uuid id;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.id, m.partitions); }
  };
  struct NodeEndpoint {
    int32_t node_id = 0;
    std::string host;
    int32_t port = 0;
    std::optional<std::string> rack;

    static void Fields(auto& m, auto& io) { io(m.node_id, m.host, m.port, m.rack); }
  };
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  int32_t session_id = 0;
  std::vector<Topic> topics;
  std::optional<std::vector<NodeEndpoint>> node_endpoints;

  static void Fields(auto& m, auto& io) {
    io(m.throttle_time_ms, m.error_code, m.session_id, m.topics);
  }
  static void Tags(auto& m, auto tag) { tag(0, m.node_endpoints); }
};

struct FetchRequest {
  static constexpr Api kApi{1, "Fetch", 17, 18};
  using Response = FetchResponse;

  struct Replica {
    int32_t id = -1;
    int64_t epoch = -1;

    static void Fields(auto& m, auto& io) { io(m.id, m.epoch); }
  };
  struct Partition {
    int32_t index = 0;
    int32_t current_leader_epoch = -1;
    int64_t fetch_offset = 0;
    int32_t last_fetched_epoch = -1;
    int64_t log_start_offset = -1;
    int32_t max_bytes = 0;
    std::optional<Uuid> directory_id;
    std::optional<int64_t> high_watermark;

    static void Fields(auto& m, auto& io) {
      io(m.index, m.current_leader_epoch, m.fetch_offset, m.last_fetched_epoch, m.log_start_offset,
         m.max_bytes);
    }
    static void Tags(auto& m, auto tag) {
      tag(0, m.directory_id);
      tag(1, m.high_watermark);
    }
  };
  struct Topic {
    Uuid id;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.id, m.partitions); }
  };
  struct ForgottenTopic {
    Uuid id;
    std::vector<int32_t> partitions;

    static void Fields(auto& m, auto& io) { io(m.id, m.partitions); }
  };
  int32_t max_wait_ms = 0;
  int32_t min_bytes = 0;
  int32_t max_bytes = INT32_MAX;
  int8_t isolation_level = 0;
  int32_t session_id = 0;
  int32_t session_epoch = -1;
  std::vector<Topic> topics;
  std::vector<ForgottenTopic> forgotten_topics;
  std::string rack_id;
  std::optional<std::string> cluster_id;
  std::optional<Replica> replica;

  static void Fields(auto& m, auto& io) {
    io(m.max_wait_ms, m.min_bytes, m.max_bytes, m.isolation_level, m.session_id, m.session_epoch,
       m.topics, m.forgotten_topics, m.rack_id);
  }
  static void Tags(auto& m, auto tag) {
    tag(0, m.cluster_id);
    tag(1, m.replica);
  }
};

struct FetchSnapshotResponse {
  struct Partition {
    int32_t index = 0;
    int16_t error_code = 0;
    SnapshotPosition snapshot_id;
    int64_t size = 0;
    int64_t position = 0;
    Bytes bytes;
    std::optional<LeaderAndEpoch> current_leader;

    static void Fields(auto& m, auto& io) {
      io(m.index, m.error_code, m.snapshot_id, m.size, m.position, m.bytes);
    }
    static void Tags(auto& m, auto tag) { tag(0, m.current_leader); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.name, m.partitions); }
  };
  struct NodeEndpoint {
    int32_t node_id = 0;
    std::string host;
    uint16_t port = 0;

    static void Fields(auto& m, auto& io) { io(m.node_id, m.host, m.port); }
  };
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  std::vector<Topic> topics;
  std::optional<std::vector<NodeEndpoint>> node_endpoints;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.error_code, m.topics); }
  static void Tags(auto& m, auto tag) { tag(0, m.node_endpoints); }
};

struct FetchSnapshotRequest {
  static constexpr Api kApi{59, "FetchSnapshot", 1, 1};
  using Response = FetchSnapshotResponse;

  struct Partition {
    int32_t index = 0;
    int32_t current_leader_epoch = 0;
    SnapshotPosition snapshot_id;
    int64_t position = 0;
    std::optional<Uuid> directory_id;

    static void Fields(auto& m, auto& io) {
      io(m.index, m.current_leader_epoch, m.snapshot_id, m.position);
    }
    static void Tags(auto& m, auto tag) { tag(0, m.directory_id); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.name, m.partitions); }
  };
  int32_t replica_id = -1;
  int32_t max_bytes = INT32_MAX;
  std::vector<Topic> topics;
  std::optional<std::string> cluster_id;

  static void Fields(auto& m, auto& io) { io(m.replica_id, m.max_bytes, m.topics); }
  static void Tags(auto& m, auto tag) { tag(0, m.cluster_id); }
};

}  // namespace kvorum::kafka
