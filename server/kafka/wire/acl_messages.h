#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/kafka/wire/api.h"

// The admin requests for ACLs.
namespace kvorum::kafka {

struct AclFilter {
  int8_t resource_type = 0;
  std::optional<std::string> resource_name;
  int8_t pattern_type = 0;
  std::optional<std::string> principal;
  std::optional<std::string> host;
  int8_t operation = 0;
  int8_t permission = 0;

  static void Fields(auto& m, auto& io) {
    io(m.resource_type, m.resource_name, m.pattern_type, m.principal, m.host, m.operation,
       m.permission);
  }
};

struct CreateAclsResponse {
  struct Result {
    int16_t error_code = 0;
    std::optional<std::string> error_message;

    static void Fields(auto& m, auto& io) { io(m.error_code, m.error_message); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Result> results;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.results); }
};

struct CreateAclsRequest {
  static constexpr Api kApi{30, "CreateAcls", 1, 3, 2};
  using Response = CreateAclsResponse;

  struct Acl {
    int8_t resource_type = 0;
    std::string resource_name;
    int8_t pattern_type = 0;
    std::string principal;
    std::string host;
    int8_t operation = 0;
    int8_t permission = 0;

    static void Fields(auto& m, auto& io) {
      io(m.resource_type, m.resource_name, m.pattern_type, m.principal, m.host, m.operation,
         m.permission);
    }
  };
  std::vector<Acl> acls;

  static void Fields(auto& m, auto& io) { io(m.acls); }
};

struct DeleteAclsResponse {
  struct Match {
    int16_t error_code = 0;
    std::optional<std::string> error_message;
    int8_t resource_type = 0;
    std::string resource_name;
    int8_t pattern_type = 0;
    std::string principal;
    std::string host;
    int8_t operation = 0;
    int8_t permission = 0;

    static void Fields(auto& m, auto& io) {
      io(m.error_code, m.error_message, m.resource_type, m.resource_name, m.pattern_type,
         m.principal, m.host, m.operation, m.permission);
    }
  };
  struct Result {
    int16_t error_code = 0;
    std::optional<std::string> error_message;
    std::vector<Match> matches;

    static void Fields(auto& m, auto& io) { io(m.error_code, m.error_message, m.matches); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Result> results;

  static void Fields(auto& m, auto& io) { io(m.throttle_time_ms, m.results); }
};

struct DeleteAclsRequest {
  static constexpr Api kApi{31, "DeleteAcls", 1, 3, 2};
  using Response = DeleteAclsResponse;

  std::vector<AclFilter> filters;

  static void Fields(auto& m, auto& io) { io(m.filters); }
};

struct DescribeAclsResponse {
  struct Acl {
    std::string principal;
    std::string host;
    int8_t operation = 0;
    int8_t permission = 0;

    static void Fields(auto& m, auto& io) { io(m.principal, m.host, m.operation, m.permission); }
  };
  struct Resource {
    int8_t type = 0;
    std::string name;
    int8_t pattern_type = 0;
    std::vector<Acl> acls;

    static void Fields(auto& m, auto& io) { io(m.type, m.name, m.pattern_type, m.acls); }
  };
  int32_t throttle_time_ms = 0;
  int16_t error_code = 0;
  std::optional<std::string> error_message;
  std::vector<Resource> resources;

  static void Fields(auto& m, auto& io) {
    io(m.throttle_time_ms, m.error_code, m.error_message, m.resources);
  }
};

struct DescribeAclsRequest {
  static constexpr Api kApi{29, "DescribeAcls", 1, 3, 2};
  using Response = DescribeAclsResponse;

  AclFilter filter;

  static void Fields(auto& m, auto& io) { AclFilter::Fields(m.filter, io); }
};

}  // namespace kvorum::kafka
