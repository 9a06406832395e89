#include "server/etcd/api/call.h"

#include <iterator>

namespace kvorum::etcd {

std::string_view LabelOf(Method method) {
  static constexpr std::string_view kLabels[] = {
      "etcd/Range",
      "etcd/RangeStream",
      "etcd/Put",
      "etcd/DeleteRange",
      "etcd/Txn",
      "etcd/Compact",
      "etcd/Watch",
      "etcd/LeaseGrant",
      "etcd/LeaseRevoke",
      "etcd/LeaseKeepAlive",
      "etcd/LeaseTimeToLive",
      "etcd/LeaseLeases",
      "etcd/MemberList",
      "etcd/Alarm",
      "etcd/Status",
      "etcd/Defragment",
      "etcd/Snapshot",
      "etcd/AuthStatus",
      "etcd/Authenticate",
      "etcd/AuthEnable",
      "etcd/AuthDisable",
      "etcd/UserAdd",
      "etcd/UserGet",
      "etcd/UserList",
      "etcd/UserDelete",
      "etcd/UserChangePassword",
      "etcd/UserGrantRole",
      "etcd/UserRevokeRole",
      "etcd/RoleAdd",
      "etcd/RoleGet",
      "etcd/RoleList",
      "etcd/RoleDelete",
      "etcd/RoleGrantPermission",
      "etcd/RoleRevokePermission",
      "etcd/Lock",
      "etcd/Unlock",
      "etcd/Campaign",
      "etcd/Proclaim",
      "etcd/Leader",
      "etcd/Observe",
      "etcd/Resign",
      "etcd/Health",
  };
  static_assert(std::size(kLabels) == static_cast<size_t>(Method::kHealth) + 1);
  return kLabels[static_cast<size_t>(method)];
}

}  // namespace kvorum::etcd
