#include "server/metadata/tenants/memory_use.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <string>
#include <string_view>

namespace kvorum::tenants {

int64_t MemoryOfUsers(const google::protobuf::RepeatedPtrField<v1::TenantBinding>& users,
                      const google::protobuf::RepeatedPtrField<v1::TenantRole>& roles) {
  constexpr int64_t kImages = 2;
  int64_t bytes = 0;
  std::map<std::string_view, int64_t> range_bytes;  // that each user of a role adds
  for (const v1::TenantRole& role : roles) {
    bytes += kMemoryOfGrant + std::ssize(role.name());
    int64_t& of_role = range_bytes[role.name()];
    for (const v1::TenantRole::Permission& permission : role.permissions()) {
      const int64_t key = std::ssize(permission.key());
      const int64_t end = std::ssize(permission.range_end());
      const int64_t sets = (permission.reads() ? 1 : 0) + (permission.writes() ? 1 : 0);
      bytes += kMemoryOfGrant + key + end;
      of_role += sets * (kMemoryOfGrant + key + std::max(key, end));
    }
  }
  for (const v1::TenantBinding& user : users) {
    bytes += kMemoryOfUser + std::ssize(user.principal());
    for (const std::string& role : user.roles()) {
      bytes += kMemoryOfGrant + std::ssize(role) + range_bytes[role];
    }
  }
  return kImages * bytes;
}

}  // namespace kvorum::tenants
