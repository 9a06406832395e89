#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "client/common/etcd_snapshot/contents.h"

namespace kvorum::etcd_snapshot {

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
