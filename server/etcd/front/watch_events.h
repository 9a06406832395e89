#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "server/etcd/front/watch_index.h"
#include "server/metadata/tenants/keyspace.h"

namespace kvorum::etcd {

// The next events of a watch. They are whole revisions, and borrow the keyspace.
struct WatchEvents {
  struct Event {
    tenants::Revision revision = 0;
    const tenants::Change* change = nullptr;
  };

  std::vector<Event> events;
  size_t bytes = 0;            // about their encoded size
  tenants::Revision last = 0;  // the last revision that was examined
};

// Reads from the watch's cursor until a response is full or `budget` is used up.
// REQUIRES: the cursor is not below keyspace.trimmed().
WatchEvents FindEvents(const tenants::Keyspace& keyspace, const Watch& watch, int64_t& budget);

// Encodes the events after `head`, which has the other fields of a WatchResponse. Returns several
// fragments if the watch allows that and they exceed `fragment_bytes`.
std::vector<std::string> EncodeEvents(const WatchEvents& found, const Watch& watch,
                                      const std::string& head, size_t fragment_bytes);

}  // namespace kvorum::etcd
