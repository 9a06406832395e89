#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/common/text/value_parser.h"

namespace kvorum::client::cli {

// A key of another store, or a change of one.
struct ForeignKey {
  std::string key;
  std::string value;
  bool is_ephemeral = false;  // owned by a lease or a session, or has a TTL
  bool is_deleted = false;
  int64_t revision = 0;  // the etcd revision of the change
};

// The parsed output of another store's dump tool.
struct ForeignDump {
  std::string source;  // a description such as "etcd at revision 12"
  std::vector<ForeignKey> keys;
  uint64_t etcd_cluster = 0;
  int64_t etcd_revision = 0;     // 0 if the source is not etcd
  int64_t compact_revision = 0;  // if not 0, the watch failed because etcd keeps no older revision
};

// Parses the output of `etcdctl get -w json` or of ZooKeeper's SnapshotFormatter with -d. A
// truncated dump is rejected, because its missing keys would look deleted.
Reading<ForeignDump> ParseDump(std::string_view bytes);

// Reads a line of `etcdctl watch -w json`.
Reading<ForeignDump> ParseEtcdEvents(std::string_view line);

}  // namespace kvorum::client::cli
