#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/wire/api.h"

// The requests that a broker sends on its own behalf.
namespace kvorum::kafka {

struct BrokerListener {
  std::string name;
  std::string host;
  uint16_t port = 0;
  int16_t security_protocol = 0;

  static void Fields(auto& m, auto& io) { io(m.name, m.host, m.port, m.security_protocol); }
};

struct FeatureRange {
  std::string name;
  int16_t min_version = 0;
  int16_t max_version = 0;

  static void Fields(auto& m, auto& io) { io(m.name, m.min_version, m.max_version); }
};

struct BrokerRegistrationResponse {
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  int64_t broker_epoch = -1;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.error_code, m.broker_epoch); }
};

struct BrokerRegistrationRequest {
  static constexpr Api kApi{62, "BrokerRegistration", 4, 4};
  using Response = BrokerRegistrationResponse;

  int32_t broker_id = 0;
  std::string cluster_id;
  Uuid incarnation_id;
  std::vector<BrokerListener> listeners;
  std::vector<FeatureRange> features;
  std::optional<std::string> rack;
  bool is_migrating_zk_broker = false;
  std::vector<Uuid> log_dirs;
  int64_t previous_broker_epoch = -1;

  static void Fields(auto& m, auto& io) {
    io(m.broker_id, m.cluster_id, m.incarnation_id, m.listeners, m.features, m.rack,
       m.is_migrating_zk_broker, m.log_dirs, m.previous_broker_epoch);
  }
};

struct BrokerHeartbeatResponse {
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  bool is_caught_up = false;
  bool is_fenced = true;
  bool should_shutdown = false;

  static void Fields(auto& m, auto& io) {
    io(m.throttle_time_ms, m.error_code, m.is_caught_up, m.is_fenced, m.should_shutdown);
  }
};

struct BrokerHeartbeatRequest {
  static constexpr Api kApi{63, "BrokerHeartbeat", 1, 2};
  using Response = BrokerHeartbeatResponse;

  int32_t broker_id = 0;
  int64_t broker_epoch = -1;
  int64_t current_metadata_offset = 0;
  bool want_fence = false;
  bool want_shutdown = false;
  std::optional<std::vector<Uuid>> offline_log_dirs;
  std::optional<std::vector<Uuid>> cordoned_log_dirs;

  static void Fields(auto& m, auto& io) {
    io(m.broker_id, m.broker_epoch, m.current_metadata_offset, m.want_fence, m.want_shutdown);
  }
  static void Tags(auto& m, auto tag) {
    tag(0, m.offline_log_dirs);
    tag(1, m.cordoned_log_dirs);
  }
};

struct AllocateProducerIdsResponse {
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  int64_t first_id = 0;
  int32_t count = 0;

  static void Fields(auto& m, auto& io) {
    io(m.throttle_time_ms, m.error_code, m.first_id, m.count);
  }
};

struct AllocateProducerIdsRequest {
  static constexpr Api kApi{67, "AllocateProducerIds", 0, 0};
  using Response = AllocateProducerIdsResponse;

  int32_t broker_id = 0;
  int64_t broker_epoch = -1;

  static void Fields(auto& m, auto& io) { io(m.broker_id, m.broker_epoch); }
};

struct AlterPartitionResponse {
  struct Partition {
    int32_t index = 0;
    int16_t error_code = 0;
    int32_t leader_id = 0;
    int32_t leader_epoch = 0;
    std::vector<int32_t> isr;
    int8_t leader_recovery_state = 0;
    int32_t partition_epoch = 0;

    static void Fields(auto& m, auto& io) {
      io(m.index, m.error_code, m.leader_id, m.leader_epoch, m.isr, m.leader_recovery_state,
         m.partition_epoch);
    }
  };
  struct Topic {
    Uuid id;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.id, m.partitions); }
  };
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  std::vector<Topic> topics;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.error_code, m.topics); }
};

struct AlterPartitionRequest {
  static constexpr Api kApi{56, "AlterPartition", 2, 3};
  using Response = AlterPartitionResponse;

  struct IsrMember {
    int32_t broker_id = 0;
    int64_t broker_epoch = -1;

    static void Fields(auto& m, auto& io) { io(m.broker_id, m.broker_epoch); }
  };
  struct Partition {
    int32_t index = 0;
    int32_t leader_epoch = 0;
    std::vector<int32_t> new_isr;
    std::vector<IsrMember> new_isr_with_epochs;
    int8_t leader_recovery_state = 0;
    int32_t partition_epoch = 0;

    static void Fields(auto& m, auto& io) {
      io(m.index, m.leader_epoch);
      io.Until(2, m.new_isr);
      io.Since(3, m.new_isr_with_epochs);
      io(m.leader_recovery_state, m.partition_epoch);
    }
  };
  struct Topic {
    Uuid id;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.id, m.partitions); }
  };
  int32_t broker_id = 0;
  int64_t broker_epoch = -1;
  std::vector<Topic> topics;

  static void Fields(auto& m, auto& io) { io(m.broker_id, m.broker_epoch, m.topics); }
};

struct AssignReplicasToDirsResponse {
  struct Partition {
    int32_t index = 0;
    int16_t error_code = 0;

    static void Fields(auto& m, auto& io) { io(m.index, m.error_code); }
  };
  struct Topic {
    Uuid id;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.id, m.partitions); }
  };
  struct Directory {
    Uuid id;
    std::vector<Topic> topics;

    static void Fields(auto& m, auto& io) { io(m.id, m.topics); }
  };
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  std::vector<Directory> directories;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.error_code, m.directories); }
};

struct AssignReplicasToDirsRequest {
  static constexpr Api kApi{73, "AssignReplicasToDirs", 0, 0};
  using Response = AssignReplicasToDirsResponse;

  struct Partition {
    int32_t index = 0;

    static void Fields(auto& m, auto& io) { io(m.index); }
  };
  struct Topic {
    Uuid id;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.id, m.partitions); }
  };
  struct Directory {
    Uuid id;
    std::vector<Topic> topics;

    static void Fields(auto& m, auto& io) { io(m.id, m.topics); }
  };
  int32_t broker_id = 0;
  int64_t broker_epoch = -1;
  std::vector<Directory> directories;

  static void Fields(auto& m, auto& io) { io(m.broker_id, m.broker_epoch, m.directories); }
};

struct EnvelopeResponse {
  std::optional<Bytes> response;
  int16_t error_code = 0;

  static void Fields(auto& m, auto& io) { io(m.response, m.error_code); }
};

// A client's request that a broker forwards, with its header.
struct EnvelopeRequest {
  static constexpr Api kApi{58, "Envelope", 0, 0};
  using Response = EnvelopeResponse;

  Bytes request;
  std::optional<Bytes> principal;
  Bytes client_address;

  static void Fields(auto& m, auto& io) { io(m.request, m.principal, m.client_address); }
};

}  // namespace kvorum::kafka
