#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/wire/api.h"

// The requests about the cluster as a whole.
namespace kvorum::kafka {

struct ControllerListener {
  std::string name;
  std::string host;
  uint16_t port = 0;

  static void Fields(auto& m, auto& io) { io(m.name, m.host, m.port); }
};

struct ApiVersionsResponse {
  struct ApiRange {
    int16_t key = 0;
    int16_t min_version = 0;
    int16_t max_version = 0;

    static void Fields(auto& m, auto& io) { io(m.key, m.min_version, m.max_version); }
  };
  struct SupportedFeature {
    std::string name;
    int16_t min_version = 0;
    int16_t max_version = 0;

    static void Fields(auto& m, auto& io) { io(m.name, m.min_version, m.max_version); }
  };
  struct FinalizedFeature {
    std::string name;
    int16_t max_level = 0;
    int16_t min_level = 0;

    static void Fields(auto& m, auto& io) { io(m.name, m.max_level, m.min_level); }
  };
  int16_t error_code = 0;
  std::vector<ApiRange> apis;
  int32_t throttle_time_ms = 0;
  std::optional<std::vector<SupportedFeature>> supported_features;
  std::optional<int64_t> finalized_features_epoch;
  std::optional<std::vector<FinalizedFeature>> finalized_features;
  std::optional<bool> zk_migration_ready;

  static void Fields(auto& m, auto& io) {
    io(m.error_code, m.apis);
    io.Since(1, m.throttle_time_ms);
  }
  static void Tags(auto& m, auto tag) {
    tag(0, m.supported_features);
    tag(1, m.finalized_features_epoch);
    tag(2, m.finalized_features);
    tag(3, m.zk_migration_ready);
  }
};

struct ApiVersionsRequest {
  static constexpr Api kApi{kApiVersionsKey, "ApiVersions", 0, 5, 3};
  using Response = ApiVersionsResponse;

  std::string software_name;
  std::string software_version;
  std::optional<std::string> cluster_id;
  int32_t node_id = -1;

  static void Fields(auto& m, auto& io) {
    io.Since(3, m.software_name, m.software_version);
    io.Since(5, m.cluster_id, m.node_id);
  }
};

struct DescribeClusterResponse {
  struct Node {
    int32_t id = 0;
    std::string host;
    int32_t port = 0;
    std::optional<std::string> rack;
    bool is_fenced = false;

    static void Fields(auto& m, auto& io) {
      io(m.id, m.host, m.port, m.rack);
      io.Since(2, m.is_fenced);
    }
  };
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  std::optional<std::string> error_message;
  int8_t endpoint_type = 1;
  std::string cluster_id;
  int32_t controller_id = -1;
  std::vector<Node> nodes;
  int32_t authorized_operations = INT32_MIN;

  static void Fields(auto& m, auto& io) {
    io(m.throttle_time_ms, m.error_code, m.error_message);
    io.Since(1, m.endpoint_type);
    io(m.cluster_id, m.controller_id, m.nodes, m.authorized_operations);
  }
};

// The endpoint type is 1 for brokers and 2 for controllers.
struct DescribeClusterRequest {
  static constexpr Api kApi{60, "DescribeCluster", 0, 2};
  using Response = DescribeClusterResponse;

  bool include_authorized_operations = false;
  int8_t endpoint_type = 1;
  bool include_fenced_brokers = false;

  static void Fields(auto& m, auto& io) {
    io(m.include_authorized_operations);
    io.Since(1, m.endpoint_type);
    io.Since(2, m.include_fenced_brokers);
  }
};

struct DescribeQuorumResponse {
  struct Replica {
    int32_t id = 0;
    Uuid directory_id;
    int64_t log_end_offset = 0;
    int64_t last_fetch_ms = -1;
    int64_t last_caught_up_ms = -1;

    static void Fields(auto& m, auto& io) {
      io(m.id);
      io.Since(2, m.directory_id);
      io(m.log_end_offset);
      io.Since(1, m.last_fetch_ms, m.last_caught_up_ms);
    }
  };
  struct Partition {
    int32_t index = 0;
    int16_t error_code = 0;
    std::optional<std::string> error_message;
    int32_t leader_id = 0;
    int32_t leader_epoch = 0;
    int64_t high_watermark = 0;
    std::vector<Replica> voters;
    std::vector<Replica> observers;

    static void Fields(auto& m, auto& io) {
      io(m.index, m.error_code);
      io.Since(2, m.error_message);
      io(m.leader_id, m.leader_epoch, m.high_watermark, m.voters, m.observers);
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.name, m.partitions); }
  };
  struct Node {
    int32_t id = 0;
    std::vector<ControllerListener> listeners;

    static void Fields(auto& m, auto& io) { io(m.id, m.listeners); }
  };
  int16_t error_code = 0;
  std::optional<std::string> error_message;
  std::vector<Topic> topics;
  std::vector<Node> nodes;

  static void Fields(auto& m, auto& io) {
    io(m.error_code);
    io.Since(2, m.error_message);
    io(m.topics);
    io.Since(2, m.nodes);
  }
};

struct DescribeQuorumRequest {
  static constexpr Api kApi{55, "DescribeQuorum", 0, 2};
  using Response = DescribeQuorumResponse;

  struct Partition {
    int32_t index = 0;

    static void Fields(auto& m, auto& io) { io(m.index); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;

    static void Fields(auto& m, auto& io) { io(m.name, m.partitions); }
  };
  std::vector<Topic> topics;

  static void Fields(auto& m, auto& io) { io(m.topics); }
};

struct UpdateFeaturesResponse {
  struct Result {
    std::string feature;
    int16_t error_code = 0;
    std::optional<std::string> error_message;

    static void Fields(auto& m, auto& io) { io(m.feature, m.error_code, m.error_message); }
  };
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  std::optional<std::string> error_message;
  std::vector<Result> results;

  static void Fields(auto& m, auto& io) {
    io(m.throttle_time_ms, m.error_code, m.error_message);
    io.Until(1, m.results);
  }
};

// The upgrade types have the numbers of v1::FeatureUpgradeType.
struct UpdateFeaturesRequest {
  static constexpr Api kApi{57, "UpdateFeatures", 0, 2};
  using Response = UpdateFeaturesResponse;

  struct Update {
    std::string feature;
    int16_t level = 0;
    bool allow_downgrade = false;
    int8_t upgrade_type = 1;

    static void Fields(auto& m, auto& io) {
      io(m.feature, m.level);
      io.Until(0, m.allow_downgrade);
      io.Since(1, m.upgrade_type);
    }
  };
  int32_t timeout_ms = 0;
  std::vector<Update> updates;
  bool validate_only = false;

  static void Fields(auto& m, auto& io) {
    io(m.timeout_ms, m.updates);
    io.Since(1, m.validate_only);
  }
};

struct UnregisterBrokerResponse {
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  std::optional<std::string> error_message;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.error_code, m.error_message); }
};

struct UnregisterBrokerRequest {
  static constexpr Api kApi{64, "UnregisterBroker", 0, 0};
  using Response = UnregisterBrokerResponse;

  int32_t broker_id = 0;

  static void Fields(auto& m, auto& io) { io(m.broker_id); }
};

struct UnregisterControllerRequest {
  static constexpr Api kApi{94, "UnregisterController", 0, 0};
  using Response = UnregisterBrokerResponse;  // the same fields

  int32_t controller_id = 0;

  static void Fields(auto& m, auto& io) { io(m.controller_id); }
};

}  // namespace kvorum::kafka
