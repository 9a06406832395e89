#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/metadata/tenants/key_set.h"

namespace kvorum::tenants {

inline constexpr std::string_view kUserPrefix = "User:";
inline constexpr std::string_view kAnonymous = "User:ANONYMOUS";
inline constexpr std::string_view kRootRole = "root";

// The values of TenantRecord.port that are not the number of a port.
inline constexpr int32_t kSharedPort = 0;
inline constexpr int32_t kMainPort = -1;

// Returns the number of the tenant's own port, or kMainPort even if the tenant shares that.
inline int32_t ListeningPortOf(const v1::TenantRecord& settings) {
  return settings.port() == kSharedPort ? kMainPort : settings.port();
}

// One binding of a tenant, with the permissions of all its roles.
struct User {
  const v1::TenantBinding* binding = nullptr;
  uint64_t password_version = 0;  // 0 without a password
  bool is_root = false;
  KeySet reads = {};
  KeySet writes = {};

  // Returns true if the user cannot even grant or renew a lease.
  bool is_read_only() const {
    return !is_root && !binding->only_roles() && binding->read_only() && binding->roles().empty();
  }
  // etcd reserves snapshots and compactions for root. The built-in roles allow them too.
  bool can_maintain() const { return is_root || !binding->only_roles(); }
  // Returns a number that changes when the streams of the user's logins must end.
  uint64_t stream_version() const {
    const uint64_t first = binding->password().first_version();
    return first != 0 ? first : password_version;
  }
};

// The users of one version of a tenant's settings. Immutable, so any thread can use it.
class Users {
 public:
  explicit Users(std::shared_ptr<const v1::TenantRecord> settings);

  // Returns null if the principal is not bound.
  const User* Find(std::string_view principal) const;
  // Returns false if logins are refused as unnecessary, and anonymous callers have the root role.
  bool is_authentication_on() const { return is_authentication_on_; }

 private:
  std::shared_ptr<const v1::TenantRecord> settings_;
  std::vector<User> users_;  // by principal
  bool is_authentication_on_;
};

// These return null if `settings` has no such item.
const v1::TenantBinding* FindBinding(const v1::TenantRecord& settings, std::string_view principal);
const v1::TenantRole* FindRole(const v1::TenantRecord& settings, std::string_view name);

bool HasRole(const v1::TenantBinding& binding, std::string_view role);
// Grants or revokes a role. Returns false if that changes nothing.
bool SetRole(v1::TenantBinding& binding, std::string_view role, bool is_granted);

// Returns a number that identifies a salted password, or 0 for none.
uint64_t PasswordVersionOf(const v1::TenantBinding& binding);

// Returns the hash with which etcd can check the password, or an empty string.
inline const std::string& EtcdHashOf(const v1::TenantBinding::Password& password) {
  return password.bcrypt().empty() ? password.export_hash() : password.bcrypt();
}

// Returns true if the cluster's index of principals has the binding.
bool IsClusterWide(const v1::TenantRecord& settings, const v1::TenantBinding& binding);

// Returns the users, roles and permissions that a change of `settings` rebuilds.
int64_t CountItems(const v1::TenantRecord& settings);

}  // namespace kvorum::tenants
