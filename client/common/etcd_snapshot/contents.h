#pragma once

#include <cstdint>
#include <string_view>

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

}  // namespace kvorum::etcd_snapshot
