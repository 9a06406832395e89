#include "server/etcd/gateway/routes.h"

#include <fmt/format.h>
#include <google/protobuf/descriptor.h>

#include <algorithm>
#include <tuple>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "etcd/election.pb.h"
#include "etcd/lock.pb.h"
#include "etcd/rpc.pb.h"
#include "grpc/health/v1/health.pb.h"
#include "server/base/check.h"

namespace kvorum::etcd {
namespace {

constexpr std::string_view kKvService = "etcdserverpb.KV";
constexpr std::string_view kLeaseService = "etcdserverpb.Lease";
constexpr std::string_view kClusterService = "etcdserverpb.Cluster";
constexpr std::string_view kMaintenanceService = "etcdserverpb.Maintenance";
constexpr std::string_view kAuthService = "etcdserverpb.Auth";
constexpr std::string_view kLockService = "v3lockpb.Lock";
constexpr std::string_view kElectionService = "v3electionpb.Election";
constexpr std::string_view kHealthService = "grpc.health.v1.Health";

constexpr std::string_view kUseAddVoter = "use `kvorumctl quorum add-voter`";
constexpr std::string_view kUseStateHash =
    "`kvorumctl quorum describe` prints a controller's state hash";

constexpr Route kRoutes[] = {
    {kKvService, "Range", "kv/range", Method::kRange},
    {kKvService, "RangeStream", "", Method::kRangeStream},
    {kKvService, "Put", "kv/put", Method::kPut},
    {kKvService, "DeleteRange", "kv/deleterange", Method::kDeleteRange},
    {kKvService, "Txn", "kv/txn", Method::kTxn},
    {kKvService, "Compact", "kv/compaction", Method::kCompact},
    {"etcdserverpb.Watch", "Watch", "watch", Method::kWatch},
    {kLeaseService, "LeaseGrant", "lease/grant", Method::kLeaseGrant},
    {kLeaseService, "LeaseKeepAlive", "lease/keepalive", Method::kLeaseKeepAlive},
    {kLeaseService, "LeaseRevoke", "lease/revoke", Method::kLeaseRevoke},
    {kLeaseService, "LeaseRevoke", "kv/lease/revoke", Method::kLeaseRevoke},
    {kLeaseService, "LeaseTimeToLive", "lease/timetolive", Method::kLeaseTimeToLive},
    {kLeaseService, "LeaseTimeToLive", "kv/lease/timetolive", Method::kLeaseTimeToLive},
    {kLeaseService, "LeaseLeases", "lease/leases", Method::kLeaseLeases},
    {kLeaseService, "LeaseLeases", "kv/lease/leases", Method::kLeaseLeases},
    {kClusterService, "MemberList", "cluster/member/list", Method::kMemberList},
    {kMaintenanceService, "Alarm", "maintenance/alarm", Method::kAlarm},
    {kMaintenanceService, "Status", "maintenance/status", Method::kStatus},
    {kMaintenanceService, "Defragment", "maintenance/defragment", Method::kDefragment},
    {kMaintenanceService, "Snapshot", "maintenance/snapshot", Method::kSnapshot},
    {kAuthService, "AuthStatus", "auth/status", Method::kAuthStatus},
    {kAuthService, "Authenticate", "auth/authenticate", Method::kAuthenticate},
    {kAuthService, "AuthEnable", "auth/enable", Method::kAuthEnable},
    {kAuthService, "AuthDisable", "auth/disable", Method::kAuthDisable},
    {kAuthService, "UserAdd", "auth/user/add", Method::kUserAdd},
    {kAuthService, "UserGet", "auth/user/get", Method::kUserGet},
    {kAuthService, "UserList", "auth/user/list", Method::kUserList},
    {kAuthService, "UserDelete", "auth/user/delete", Method::kUserDelete},
    {kAuthService, "UserChangePassword", "auth/user/changepw", Method::kUserChangePassword},
    {kAuthService, "UserGrantRole", "auth/user/grant", Method::kUserGrantRole},
    {kAuthService, "UserRevokeRole", "auth/user/revoke", Method::kUserRevokeRole},
    {kAuthService, "RoleAdd", "auth/role/add", Method::kRoleAdd},
    {kAuthService, "RoleGet", "auth/role/get", Method::kRoleGet},
    {kAuthService, "RoleList", "auth/role/list", Method::kRoleList},
    {kAuthService, "RoleDelete", "auth/role/delete", Method::kRoleDelete},
    {kAuthService, "RoleGrantPermission", "auth/role/grant", Method::kRoleGrantPermission},
    {kAuthService, "RoleRevokePermission", "auth/role/revoke", Method::kRoleRevokePermission},
    {kLockService, "Lock", "lock/lock", Method::kLock},
    {kLockService, "Unlock", "lock/unlock", Method::kUnlock},
    {kElectionService, "Campaign", "election/campaign", Method::kCampaign},
    {kElectionService, "Proclaim", "election/proclaim", Method::kProclaim},
    {kElectionService, "Leader", "election/leader", Method::kLeader},
    {kElectionService, "Observe", "election/observe", Method::kObserve},
    {kElectionService, "Resign", "election/resign", Method::kResign},
    {kHealthService, "Check", "", Method::kHealth},
    {kHealthService, "Watch", "", Method::kHealth},

    {kClusterService, "MemberAdd", "cluster/member/add", {}, kUseAddVoter},
    {kClusterService, "MemberPromote", "cluster/member/promote", {}, kUseAddVoter},
    {kClusterService,
     "MemberRemove",
     "cluster/member/remove",
     {},
     "use `kvorumctl quorum remove-voter`"},
    {kClusterService, "MemberUpdate", "cluster/member/update", {}, "set controller-advertised"},
    {kMaintenanceService, "Hash", "maintenance/hash", {}, kUseStateHash},
    {kMaintenanceService, "HashKV", "maintenance/hashkv", {}, kUseStateHash},
    {kMaintenanceService,
     "MoveLeader",
     "maintenance/transfer-leadership",
     {},
     "use `kvorumctl quorum transfer-leadership`"},
    {kMaintenanceService,
     "Downgrade",
     "maintenance/downgrade",
     {},
     "to return to etcd, restore the file of `etcdctl snapshot save` there"},
};

void AddSchema(Route& route) {
  // Using a message of each file makes the linker keep that file's descriptors.
  std::ignore = etcdserverpb::RangeRequest::descriptor();
  std::ignore = v3lockpb::LockRequest::descriptor();
  std::ignore = v3electionpb::CampaignRequest::descriptor();
  std::ignore = grpc::health::v1::HealthCheckRequest::descriptor();
  const google::protobuf::MethodDescriptor* method =
      google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(
          fmt::format("{}.{}", route.service, route.name));
  KVORUM_CHECK(method != nullptr, "the schema lacks {}.{}", route.service, route.name);
  google::protobuf::MessageFactory& factory =
      *google::protobuf::MessageFactory::generated_factory();
  route.request = factory.GetPrototype(method->input_type());
  route.response = factory.GetPrototype(method->output_type());
  route.streams_requests = method->client_streaming();
  route.streams_responses = method->server_streaming();
}

struct RouteIndex {
  RouteIndex() : routes(std::begin(kRoutes), std::end(kRoutes)) {
    grpc_paths.reserve(routes.size());  // so that the keys stay valid
    for (Route& route : routes) {
      if (route.method.has_value()) {
        AddSchema(route);
      }
      grpc_paths.push_back(fmt::format("/{}/{}", route.service, route.name));
      by_grpc_path.emplace(grpc_paths.back(), &route);
      if (!route.json_path.empty()) {
        by_json_path.emplace(route.json_path, &route);
      }
    }
  }

  using Map = absl::flat_hash_map<std::string_view, const Route*>;

  static const RouteIndex& Get() {
    static const RouteIndex* const index = new RouteIndex();
    return *index;
  }
  static const Route* Find(const Map& map, std::string_view path) {
    const auto found = map.find(path);
    return found == map.end() ? nullptr : found->second;
  }

  std::vector<Route> routes;
  std::vector<std::string> grpc_paths;
  Map by_grpc_path;
  Map by_json_path;
};

}  // namespace

const Route* FindGrpcRoute(std::string_view path) {
  return RouteIndex::Find(RouteIndex::Get().by_grpc_path, path);
}

const Route* FindJsonRoute(std::string_view path) {
  return RouteIndex::Find(RouteIndex::Get().by_json_path, path);
}

std::string DescribeUnknownMethod(std::string_view path) {
  const size_t slash = path.rfind('/');
  if (slash == 0 || slash == std::string_view::npos) {
    return fmt::format("malformed method name: \"{}\"", path);
  }
  const std::string_view service = path.substr(1, slash - 1);
  if (service.starts_with("kvorum.")) {
    return "this is the etcd listener; connect Kvorum's own clients to client-listener";
  }
  return std::ranges::count(kRoutes, service, &Route::service) == 0
             ? fmt::format("unknown service {}", service)
             : fmt::format("unknown method {} for service {}", path.substr(slash + 1), service);
}

}  // namespace kvorum::etcd
