#include "client/cli/tenant/etcd_users.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "client/common/scram/scram.h"
#include "client/common/text/utf8.h"

namespace kvorum::client::cli {
namespace {

void AddImportedRole(const etcd_snapshot::Role& role, v1::ImportTenantRequest::Users& all) {
  v1::TenantRole& added = *all.add_roles();
  added.set_name(std::string(role.name));
  for (const etcd_snapshot::Role::Permission& permission : role.permissions) {
    // Older versions of etcd stored an empty start, which is below all keys, and empty ranges.
    const std::string_view zero("\0", 1);
    const bool is_single = permission.range_end.empty();
    const std::string_view key = permission.key.empty() && !is_single ? zero : permission.key;
    if (!key.empty() && (is_single || permission.range_end == zero || key < permission.range_end) &&
        (permission.reads || permission.writes)) {
      v1::TenantRole::Permission& copy = *added.add_permissions();
      copy.set_key(std::string(key));
      copy.set_range_end(std::string(permission.range_end));
      copy.set_reads(permission.reads);
      copy.set_writes(permission.writes);
    }
  }
}

void AddImportedUser(const etcd_snapshot::User& user, v1::ImportTenantRequest::Users& all) {
  v1::TenantBinding& added = *all.add_users();
  added.set_principal("User:" + std::string(user.name));
  for (const std::string_view role : user.roles) {
    added.add_roles(std::string(role));
  }
  if (user.has_no_password) {
    return;
  }
  v1::TenantBinding::Password& password = *added.mutable_password();
  password.set_bcrypt(std::string(user.password));
  if (user.password.empty()) {  // the user is locked out, so it gets a key that no password has
    password.set_salt(DrawSalt());
    password.set_iterations(4096);
    password.set_stored_key(DrawSalt() + DrawSalt());
  }
}

}  // namespace

Reading<v1::ImportTenantRequest::Users> ImportedUsersOf(const etcd_snapshot::Snapshot& snapshot) {
  if (!snapshot.is_authentication_on) {
    return {std::nullopt,
            "--with-users needs a file with authentication on. Run `etcdctl auth enable`, and save "
            "the snapshot again"};
  }
  const auto has_text_name = [](const auto& item) { return IsUtf8(item.name); };
  if (!std::ranges::all_of(snapshot.users, has_text_name) ||
      !std::ranges::all_of(snapshot.roles, has_text_name)) {
    return {std::nullopt, "the name of a user or a role is not UTF-8. Delete it in etcd"};
  }
  v1::ImportTenantRequest::Users all;
  for (const etcd_snapshot::Role& role : snapshot.roles) {
    AddImportedRole(role, all);
  }
  for (const etcd_snapshot::User& user : snapshot.users) {
    AddImportedUser(user, all);
  }
  return {std::move(all), ""};
}

std::string LockedUsersText(const std::vector<etcd_snapshot::User>& users) {
  std::vector<std::string_view> names;
  for (const etcd_snapshot::User& user : users) {
    if (user.password.empty() && !user.has_no_password) {
      names.push_back(user.name);
    }
  }
  return fmt::format("{}", fmt::join(names, ", "));
}

std::string EtcdUsersText(const std::vector<etcd_snapshot::User>& users) {
  std::vector<std::string> items;
  for (const etcd_snapshot::User& user : users) {
    items.push_back(user.roles.empty() ? fmt::format("{} (no role)", user.name)
                                       : fmt::format("{} (role{} {})", user.name,
                                                     user.roles.size() == 1 ? "" : "s",
                                                     fmt::join(user.roles, ", ")));
  }
  return fmt::format("{}", fmt::join(items, ", "));
}

}  // namespace kvorum::client::cli
