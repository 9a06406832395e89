#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "server/metadata/tenants/keyspace.h"
#include "server/metadata/tenants/tenants_image.h"

namespace kvorum::etcd {

// A range, options and a cursor. It has no queue of events, because the history has them.
struct Watch {
  int64_t id = 0;       // within its stream
  uint64_t serial = 0;  // unique on this member
  std::string key;
  std::string range_end;
  tenants::Revision start = 0;  // as requested
  // The first revision that has not been sent. It is not kept up while the watch is idle.
  tenants::Revision cursor = 0;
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

// Holds the idle watches, which have sent all their events, and marks those that a new change
// concerns. It finds them by the prefix that all keys of their range share, so an idle watch costs
// nothing. A marked watch leaves the index until it has caught up.
class WatchIndex {
 public:
  // REQUIRES: the watch has sent every event up to `revision`, which is the newest image's.
  void Add(TenantId tenant, tenants::Revision revision, Watch& watch);
  // REQUIRES: the watch is idle.
  void Remove(TenantId tenant, const Watch& watch);
  void OnImage(const TenantsImage& image);

 private:
  // The views point into the watches.
  using Watches = std::map<std::pair<std::string_view, uint64_t>, Watch*>;

  struct OfTenant {
    tenants::Revision revision = 0;  // up to which the changes were examined
    Watches by_prefix;
    std::map<size_t, size_t> prefix_lengths;  // how many watches have each
  };

  static void Follow(const tenants::Keyspace& keyspace, OfTenant& idle);
  static void MarkMatching(tenants::Revision revision, const tenants::Change& change,
                           OfTenant& idle);
  static Watches::iterator Mark(Watches::iterator at, tenants::Revision from, OfTenant& idle);
  static Watches::iterator Erase(Watches::iterator at, OfTenant& idle);

  std::map<TenantId, OfTenant> tenants_;
};

}  // namespace kvorum::etcd
