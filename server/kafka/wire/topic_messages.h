#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/wire/api.h"

// The admin requests for topics and partitions.
namespace kvorum::kafka {

struct NamedValue {
  std::string name;
  std::optional<std::string> value;

  static void Fields(auto& m, auto& io) { io(m.name, m.value); }
};

struct TopicPartitions {
  std::string name;
  std::vector<int32_t> partitions;

  static void Fields(auto& m, auto& io) { io(m.name, m.partitions); }
};

struct PartitionError {
  int32_t index = 0;
  int16_t error_code = 0;
  std::optional<std::string> error_message;

  static void Fields(auto& m, auto& io) { io(m.index, m.error_code, m.error_message); }
};

struct TopicErrors {
  std::string name;
  std::vector<PartitionError> partitions;

  static void Fields(auto& m, auto& io) { io(m.name, m.partitions); }
};

struct CreateTopicsResponse {
  struct Config {
    std::string name;
    std::optional<std::string> value;
    bool read_only = false;
    int8_t source = -1;
    bool is_sensitive = false;

    static void Fields(auto& m, auto& io) {
      io(m.name, m.value, m.read_only, m.source, m.is_sensitive);
    }
  };
  struct Topic {
    std::string name;
    Uuid id;
    int16_t error_code = 0;
    std::optional<std::string> error_message;
    int32_t partition_count = -1;
    int16_t replication_factor = -1;
    std::optional<std::vector<Config>> configs = std::vector<Config>();
    std::optional<int16_t> config_error_code;

    static void Fields(auto& m, auto& io) {
      io(m.name);
      io.Since(7, m.id);
      io(m.error_code, m.error_message);
      io.Since(5, m.partition_count, m.replication_factor, m.configs);
    }
    static void Tags(auto& m, auto tag) { tag(0, m.config_error_code); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.topics); }
};

struct CreateTopicsRequest {
  static constexpr Api kApi{19, "CreateTopics", 2, 7, 5};
  using Response = CreateTopicsResponse;

  struct Assignment {
    int32_t index = 0;
    std::vector<int32_t> broker_ids;

    static void Fields(auto& m, auto& io) { io(m.index, m.broker_ids); }
  };
  struct Topic {
    std::string name;
    int32_t partition_count = 0;
    int16_t replication_factor = 0;
    std::vector<Assignment> assignments;
    std::vector<NamedValue> configs;

    static void Fields(auto& m, auto& io) {
      io(m.name, m.partition_count, m.replication_factor, m.assignments, m.configs);
    }
  };
  std::vector<Topic> topics;
  int32_t timeout_ms = 0;
  bool validate_only = false;

  static void Fields(auto& m, auto& io) { io(m.topics, m.timeout_ms, m.validate_only); }
};

struct DeleteTopicsResponse {
  struct Topic {
    std::optional<std::string> name;
    Uuid id;
    int16_t error_code = 0;
    std::optional<std::string> error_message;

    static void Fields(auto& m, auto& io) {
      io(m.name);
      io.Since(6, m.id);
      io(m.error_code);
      io.Since(5, m.error_message);
    }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.topics); }
};

struct DeleteTopicsRequest {
  static constexpr Api kApi{20, "DeleteTopics", 1, 6, 4};
  using Response = DeleteTopicsResponse;

  struct Topic {
    std::optional<std::string> name;
    Uuid id;

    static void Fields(auto& m, auto& io) { io(m.name, m.id); }
  };
  std::vector<Topic> topics;
  std::vector<std::string> topic_names;
  int32_t timeout_ms = 0;

  static void Fields(auto& m, auto& io) {
    io.Since(6, m.topics);
    io.Until(5, m.topic_names);
    io(m.timeout_ms);
  }
};

struct CreatePartitionsResponse {
  struct Topic {
    std::string name;
    int16_t error_code = 0;
    std::optional<std::string> error_message;

    static void Fields(auto& m, auto& io) { io(m.name, m.error_code, m.error_message); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.topics); }
};

struct CreatePartitionsRequest {
  static constexpr Api kApi{37, "CreatePartitions", 0, 3, 2};
  using Response = CreatePartitionsResponse;

  struct Assignment {
    std::vector<int32_t> broker_ids;

    static void Fields(auto& m, auto& io) { io(m.broker_ids); }
  };
  struct Topic {
    std::string name;
    int32_t count = 0;
    std::optional<std::vector<Assignment>> assignments;

    static void Fields(auto& m, auto& io) { io(m.name, m.count, m.assignments); }
  };
  std::vector<Topic> topics;
  int32_t timeout_ms = 0;
  bool validate_only = false;

  static void Fields(auto& m, auto& io) { io(m.topics, m.timeout_ms, m.validate_only); }
};

struct ElectLeadersResponse {
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  std::vector<TopicErrors> topics;

  static void Fields(auto& m, auto& io) {
    io(m.throttle_time_ms);
    io.Since(1, m.error_code);
    io(m.topics);
  }
};

// The election type is 0 for preferred and 1 for unclean. Null topics means all partitions.
struct ElectLeadersRequest {
  static constexpr Api kApi{43, "ElectLeaders", 0, 2, 2};
  using Response = ElectLeadersResponse;

  int8_t election_type = 0;
  std::optional<std::vector<TopicPartitions>> topics;
  int32_t timeout_ms = 0;

  static void Fields(auto& m, auto& io) {
    io.Since(1, m.election_type);
    io(m.topics, m.timeout_ms);
  }
};

struct AlterPartitionReassignmentsResponse {
  int32_t throttle_time_ms = 0;
  bool allow_replication_factor_change = true;
  int16_t error_code = 0;
  std::optional<std::string> error_message;
  std::vector<TopicErrors> topics;

  static void Fields(auto& m, auto& io) {
    io(m.throttle_time_ms);
    io.Since(1, m.allow_replication_factor_change);
    io(m.error_code, m.error_message, m.topics);
  }
};

// Null replicas cancel a reassignment.
struct AlterPartitionReassignmentsRequest {
  static constexpr Api kApi{45, "AlterPartitionReassignments", 0, 1};
  using Response = AlterPartitionReassignmentsResponse;

  struct Partition {
    int32_t index = 0;
    std::optional<std::vector<int32_t>> replicas;

    static void Fields(auto& m, auto& io) { io(m.index, m.replicas); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.name, m.partitions); }
  };
  int32_t timeout_ms = 0;
  bool allow_replication_factor_change = true;
  std::vector<Topic> topics;

  static void Fields(auto& m, auto& io) {
    io(m.timeout_ms);
    io.Since(1, m.allow_replication_factor_change);
    io(m.topics);
  }
};

struct ListPartitionReassignmentsResponse {
  struct Partition {
    int32_t index = 0;
    std::vector<int32_t> replicas;
    std::vector<int32_t> adding_replicas;
    std::vector<int32_t> removing_replicas;

    static void Fields(auto& m, auto& io) {
      io(m.index, m.replicas, m.adding_replicas, m.removing_replicas);
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.name, m.partitions); }
  };
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  std::optional<std::string> error_message;
  std::vector<Topic> topics;

  static void Fields(auto& m, auto& io) {
    io(m.throttle_time_ms, m.error_code, m.error_message, m.topics);
  }
};

struct ListPartitionReassignmentsRequest {
  static constexpr Api kApi{46, "ListPartitionReassignments", 0, 0};
  using Response = ListPartitionReassignmentsResponse;

  int32_t timeout_ms = 0;
  std::optional<std::vector<TopicPartitions>> topics;

  static void Fields(auto& m, auto& io) { io(m.timeout_ms, m.topics); }
};

}  // namespace kvorum::kafka
