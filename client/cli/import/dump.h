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
  bool is_ephemeral = false;  // it lives with a lease, a session or a time to live
  bool is_deleted = false;
  int64_t revision = 0;  // etcd's, of the change
};

// What another store's tool has printed. Plain value.
struct ForeignDump {
  std::string source;  // for people: "etcd at revision 12"
  std::vector<ForeignKey> keys;
  uint64_t etcd_cluster = 0;
  int64_t etcd_revision = 0;  // 0: it is not etcd's
};

// Reads the output of `etcdctl get -w json` or of ZooKeeper's SnapshotFormatter with -d. Refuses
// one that is cut off: what it lacks would pass for deleted.
Reading<ForeignDump> ParseDump(std::string_view text);

// Reads a line of `etcdctl watch -w json`.
Reading<ForeignDump> ParseEtcdEvents(std::string_view line);

}  // namespace kvorum::client::cli
