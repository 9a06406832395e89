#include "server/commands/tenants/user_limits.h"

#include <algorithm>
#include <map>
#include <string>

#include "absl/strings/ascii.h"
#include "server/commands/credentials/credentials_commands.h"
#include "server/metadata/tenants/key_version.h"
#include "server/metadata/tenants/users.h"

namespace kvorum::tenants {
namespace {

// A hash has the form $2a$COST$, with a salt and a key of 53 characters after it.
bool IsValidBcrypt(std::string_view hash) {
  constexpr size_t kHashBytes = 60;
  constexpr int kMinCost = 4;
  if (hash.size() != kHashBytes || !hash.starts_with("$2") ||
      std::string_view("aby").find(hash[2]) == std::string_view::npos || hash[3] != '$' ||
      !absl::ascii_isdigit(hash[4]) || !absl::ascii_isdigit(hash[5]) || hash[6] != '$') {
    return false;
  }
  const int cost = (hash[4] - '0') * 10 + (hash[5] - '0');
  return cost >= kMinCost && cost <= kMaxBcryptCost &&
         std::ranges::all_of(hash.substr(7),
                             [](char c) { return absl::ascii_isalnum(c) || c == '.' || c == '/'; });
}

}  // namespace

bool IsValidUserName(std::string_view name) {
  return !name.empty() && name.size() <= kMaxUserNameBytes &&
         std::ranges::none_of(name, absl::ascii_iscntrl);
}

bool IsValidPassword(const v1::TenantBinding::Password& password) {
  constexpr size_t kSha256Bytes = 32;
  if (!password.bcrypt().empty()) {
    return IsValidBcrypt(password.bcrypt()) && password.stored_key().empty() &&
           password.export_hash().empty();
  }
  return (password.export_hash().empty() || IsValidBcrypt(password.export_hash())) &&
         password.iterations() >= kMinScramIterations &&
         password.iterations() <= kMaxScramIterations &&
         password.salt().size() >= kMinScramSaltBytes &&
         password.salt().size() <= kMaxScramSaltBytes &&
         password.stored_key().size() == kSha256Bytes;
}

v1::TenantBinding::Password StorablePassword(const FeaturesImage& features,
                                             v1::TenantBinding::Password password) {
  if (!features.has_tenant_protection()) {
    password.clear_export_hash();
  }
  password.DiscardUnknownFields();
  return password;
}

void AddMissingEtcdHash(const v1::TenantBinding::Password& same,
                        v1::TenantBinding::Password& stored) {
  if (EtcdHashOf(stored).empty()) {
    stored.set_export_hash(same.export_hash());
  }
}

bool IsValidPermission(const v1::TenantRole::Permission& permission) {
  return !permission.key().empty() &&
         KeyRange{permission.key(), permission.range_end()}.Contains(permission.key());
}

bool IsWithinUserLimits(const v1::TenantRecord& settings) {
  constexpr size_t kBytesPerPermission = 64;
  if (settings.bindings_size() > kMaxUsers || settings.roles_size() > kMaxRoles ||
      settings.ByteSizeLong() > kMaxSettingsBytes) {
    return false;
  }
  std::map<std::string_view, size_t> role_bytes;
  for (const v1::TenantRole& role : settings.roles()) {
    for (const v1::TenantRole::Permission& permission : role.permissions()) {
      role_bytes[role.name()] +=
          kBytesPerPermission + permission.key().size() + permission.range_end().size();
    }
  }
  size_t granted = 0;
  for (const v1::TenantBinding& binding : settings.bindings()) {
    for (const std::string& role : binding.roles()) {
      granted += role_bytes[role];
    }
  }
  return granted <= kMaxGrantedBytes;
}

}  // namespace kvorum::tenants
