#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

// etcd's snapshot file is a bbolt database, followed by the SHA-256 of that database.
namespace kvorum::etcd_snapshot {

// A live key. It borrows its bytes.
struct Key {
  std::string_view key;
  std::string_view value;
  int64_t create_revision = 0;
  int64_t mod_revision = 0;
  int64_t version = 0;
  int64_t lease = 0;  // 0 if the key has no lease

  bool operator==(const Key&) const = default;
};

struct Lease {
  int64_t id = 0;
  int64_t ttl_seconds = 0;  // as granted

  bool operator==(const Lease&) const = default;
};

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

struct Accounts {
  std::vector<User> users;
  std::vector<Role> roles;
};

}  // namespace kvorum::etcd_snapshot
