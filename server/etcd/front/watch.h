#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "server/metadata/tenants/keyspace.h"

namespace kvorum::etcd {

// A range, options and a cursor. It has no queue of events, because the history has them.
struct Watch {
  int64_t id = 0;       // within its stream
  uint64_t serial = 0;  // unique on its loop
  std::string key;
  std::string range_end;
  tenants::Revision start{0};  // as requested
  // The first change that has not been examined. It is not kept up while the watch is idle.
  tenants::Place cursor = {};
  bool sends_puts = true;
  bool sends_deletions = true;
  bool with_previous = false;
  bool wants_progress = false;
  bool may_fragment = false;
  bool has_sent_events = false;  // since the last periodic progress
  enum class State { kIdle, kMarked, kCompacted } state = State::kMarked;
  uint64_t turn = 0;  // its position among the marked watches of its stream
  std::function<void(Watch&)> on_marked;

  tenants::KeyRange range() const { return {key, range_end}; }
  bool Matches(const tenants::Change& change) const {
    return (change.after ? sends_puts : sends_deletions) && range().Contains(change.key());
  }
};

}  // namespace kvorum::etcd
