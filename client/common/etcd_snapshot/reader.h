#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "client/common/etcd_snapshot/contents.h"

namespace kvorum::etcd_snapshot {

struct User {
  std::string_view name;
  std::string_view password = {};  // a bcrypt hash; empty if no password can log in
  std::vector<std::string_view> roles = {};
  bool has_no_password = false;  // it cannot get one either
};

struct Role {
  struct Permission {
    std::string_view key;
    std::string_view range_end;
    bool reads = false;
    bool writes = false;
  };

  std::string_view name;
  std::vector<Permission> permissions = {};
};

// The current state of an etcd. It borrows the bytes of the file.
struct Snapshot {
  int64_t revision = 1;
  std::vector<Key> keys;  // sorted by key; etcd can leave a key whose lease no longer exists
  std::vector<Lease> leases;
  std::vector<User> users;
  std::vector<Role> roles;
  bool is_authentication_on = false;
  bool has_hash = false;  // false for a member's `db`, whose values cannot be verified
};

// Parses the output of `etcdctl snapshot save`, or member/snap/db of a stopped member, of etcd 3.4
// to 3.7. Returns INVALID_ARGUMENT if the file is truncated, damaged or of another kind. The
// message continues a sentence that starts with the file's name, and never shows a key or a value.
absl::StatusOr<Snapshot> Read(std::string_view file);

}  // namespace kvorum::etcd_snapshot
