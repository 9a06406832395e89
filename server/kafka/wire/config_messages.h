#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/wire/api.h"

// The admin requests for configs, quotas and SCRAM credentials.
namespace kvorum::kafka {

// The numbers of config resource types.
inline constexpr int8_t kTopicResource = 2;
inline constexpr int8_t kBrokerResource = 4;
inline constexpr int8_t kBrokerLoggerResource = 8;
inline constexpr int8_t kClientMetricsResource = 16;
inline constexpr int8_t kGroupResource = 32;

struct ResourceError {
  int16_t error_code = 0;
  std::optional<std::string> error_message;
  int8_t type = 0;
  std::string name;

  static void Fields(auto& m, auto& io) { io(m.error_code, m.error_message, m.type, m.name); }
};

struct QuotaEntityPart {
  std::string type;
  std::optional<std::string> name;

  static void Fields(auto& m, auto& io) { io(m.type, m.name); }
};

struct AlterConfigsResponse {
  int32_t throttle_time_ms = 0;
  std::vector<ResourceError> resources;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.resources); }
};

// Replaces all configs of each resource.
struct AlterConfigsRequest {
  static constexpr Api kApi{33, "AlterConfigs", 0, 2, 2};
  using Response = AlterConfigsResponse;

  struct Config {
    std::string name;
    std::optional<std::string> value;

    static void Fields(auto& m, auto& io) { io(m.name, m.value); }
  };
  struct Resource {
    int8_t type = 0;
    std::string name;
    std::vector<Config> configs;

    static void Fields(auto& m, auto& io) { io(m.type, m.name, m.configs); }
  };
  std::vector<Resource> resources;
  bool validate_only = false;

  static void Fields(auto& m, auto& io) { io(m.resources, m.validate_only); }
};

// The operations are 0 for set, 1 for delete, 2 for append and 3 for subtract.
struct IncrementalAlterConfigsRequest {
  static constexpr Api kApi{44, "IncrementalAlterConfigs", 0, 1, 1};
  using Response = AlterConfigsResponse;

  struct Config {
    std::string name;
    int8_t operation = 0;
    std::optional<std::string> value;

    static void Fields(auto& m, auto& io) { io(m.name, m.operation, m.value); }
  };
  struct Resource {
    int8_t type = 0;
    std::string name;
    std::vector<Config> configs;

    static void Fields(auto& m, auto& io) { io(m.type, m.name, m.configs); }
  };
  std::vector<Resource> resources;
  bool validate_only = false;

  static void Fields(auto& m, auto& io) { io(m.resources, m.validate_only); }
};

struct DescribeConfigsResponse {
  struct Synonym {
    std::string name;
    std::optional<std::string> value;
    int8_t source = 0;

    static void Fields(auto& m, auto& io) { io(m.name, m.value, m.source); }
  };
  struct Config {
    std::string name;
    std::optional<std::string> value;
    bool read_only = false;
    int8_t source = -1;
    bool is_sensitive = false;
    std::vector<Synonym> synonyms;
    int8_t type = 0;
    std::optional<std::string> documentation;

    static void Fields(auto& m, auto& io) {
      io(m.name, m.value, m.read_only, m.source, m.is_sensitive, m.synonyms);
      io.Since(3, m.type, m.documentation);
    }
  };
  struct Resource {
    int16_t error_code = 0;
    std::optional<std::string> error_message;
    int8_t type = 0;
    std::string name;
    std::vector<Config> configs;

    static void Fields(auto& m, auto& io) {
      io(m.error_code, m.error_message, m.type, m.name, m.configs);
    }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Resource> resources;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.resources); }
};

struct DescribeConfigsRequest {
  static constexpr Api kApi{32, "DescribeConfigs", 1, 4, 4};
  using Response = DescribeConfigsResponse;

  struct Resource {
    int8_t type = 0;
    std::string name;
    std::optional<std::vector<std::string>> keys;

    static void Fields(auto& m, auto& io) { io(m.type, m.name, m.keys); }
  };
  std::vector<Resource> resources;
  bool include_synonyms = false;
  bool include_documentation = false;

  static void Fields(auto& m, auto& io) {
    io(m.resources, m.include_synonyms);
    io.Since(3, m.include_documentation);
  }
};

struct AlterClientQuotasResponse {
  struct Entry {
    int16_t error_code = 0;
    std::optional<std::string> error_message;
    std::vector<QuotaEntityPart> entity;

    static void Fields(auto& m, auto& io) { io(m.error_code, m.error_message, m.entity); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Entry> entries;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.entries); }
};

struct AlterClientQuotasRequest {
  static constexpr Api kApi{49, "AlterClientQuotas", 0, 1, 1};
  using Response = AlterClientQuotasResponse;

  struct Operation {
    std::string key;
    double value = 0;
    bool remove = false;

    static void Fields(auto& m, auto& io) { io(m.key, m.value, m.remove); }
  };
  struct Entry {
    std::vector<QuotaEntityPart> entity;
    std::vector<Operation> operations;

    static void Fields(auto& m, auto& io) { io(m.entity, m.operations); }
  };
  std::vector<Entry> entries;
  bool validate_only = false;

  static void Fields(auto& m, auto& io) { io(m.entries, m.validate_only); }
};

struct AlterUserScramCredentialsResponse {
  struct Result {
    std::string user;
    int16_t error_code = 0;
    std::optional<std::string> error_message;

    static void Fields(auto& m, auto& io) { io(m.user, m.error_code, m.error_message); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Result> results;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.results); }
};

struct AlterUserScramCredentialsRequest {
  static constexpr Api kApi{51, "AlterUserScramCredentials", 0, 0};
  using Response = AlterUserScramCredentialsResponse;

  struct Deletion {
    std::string user;
    int8_t mechanism = 0;

    static void Fields(auto& m, auto& io) { io(m.user, m.mechanism); }
  };
  struct Upsertion {
    std::string user;
    int8_t mechanism = 0;
    int32_t iterations = 0;
    Bytes salt;
    Bytes salted_password;

    static void Fields(auto& m, auto& io) {
      io(m.user, m.mechanism, m.iterations, m.salt, m.salted_password);
    }
  };
  std::vector<Deletion> deletions;
  std::vector<Upsertion> upsertions;

  static void Fields(auto& m, auto& io) { io(m.deletions, m.upsertions); }
};

}  // namespace kvorum::kafka
