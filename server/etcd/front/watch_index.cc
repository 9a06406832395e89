#include "server/etcd/front/watch_index.h"

#include <algorithm>

#include "server/base/mutants.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum::etcd {
namespace {

// Returns a prefix of every key in the range.
std::string_view SharedPrefix(const tenants::KeyRange& range) {
  if (range.is_single() || range.is_unbounded()) {
    return range.is_single() ? range.key : std::string_view();
  }
  const auto [in_key, in_end] = std::ranges::mismatch(range.key, range.end);
  // The range of a prefix ends with that prefix's last byte plus one.
  const bool is_prefix = in_key != range.key.end() && in_end + 1 == range.end.end() &&
                         static_cast<uint8_t>(*in_key) + 1 == static_cast<uint8_t>(*in_end);
  return range.key.substr(0, static_cast<size_t>(in_key - range.key.begin()) + (is_prefix ? 1 : 0));
}

}  // namespace

void WatchIndex::Add(TenantId tenant, tenants::Revision revision, Watch& watch) {
  OfTenant& idle = tenants_[tenant];
  const std::string_view prefix = SharedPrefix(watch.range());
  idle.revision = revision;
  idle.by_prefix.emplace(std::pair(prefix, watch.serial), &watch);
  ++idle.prefix_lengths[prefix.size()];
  watch.state = Watch::State::kIdle;
}

void WatchIndex::Remove(TenantId tenant, const Watch& watch) {
  OfTenant& idle = tenants_.at(tenant);
  Erase(idle.by_prefix.find({SharedPrefix(watch.range()), watch.serial}), idle);
}

WatchIndex::Watches::iterator WatchIndex::Erase(Watches::iterator at, OfTenant& idle) {
  if (const auto length = idle.prefix_lengths.find(at->first.first.size()); --length->second == 0) {
    idle.prefix_lengths.erase(length);
  }
  return idle.by_prefix.erase(at);
}

WatchIndex::Watches::iterator WatchIndex::Mark(Watches::iterator at, tenants::Revision from,
                                               OfTenant& idle) {
  Watch& watch = *at->second;
  KVORUM_MUTANT(IdleCursorStays, from = watch.cursor);
  // A cursor that stayed at the last event could be below `trimmed`, although nothing was missed.
  watch.cursor = std::max(watch.cursor, from);
  watch.state = Watch::State::kMarked;
  watch.on_marked(watch);
  return Erase(at, idle);
}

void WatchIndex::OnImage(const TenantsImage& image) {
  for (auto at = tenants_.begin(); at != tenants_.end();) {
    if (const tenants::Tenant* tenant = image.Find(at->first)) {
      Follow(tenant->keyspace, at->second);
    }
    at = at->second.by_prefix.empty() ? tenants_.erase(at) : std::next(at);
  }
}

void WatchIndex::Follow(const tenants::Keyspace& keyspace, OfTenant& idle) {
  const tenants::Place first =
      tenants::Place::After(std::exchange(idle.revision, keyspace.revision()));
  if (first.revision > keyspace.revision()) {
    return;
  }
  // After a snapshot the changes can be gone, or too many for one turn.
  const tenants::Keyspace::Changes& changes = keyspace.changes();
  bool has_gap = keyspace.trimmed() > first.revision;
  KVORUM_MUTANT(GapMarksNoWatch, has_gap = false);
  if (has_gap || changes.size() - changes.Rank(first) > 100'000) {
    while (!idle.by_prefix.empty()) {
      Mark(idle.by_prefix.begin(), first.revision, idle);
    }
  }
  for (auto at = changes.lower_bound(first); at != changes.end() && !idle.by_prefix.empty(); ++at) {
    MarkMatching(at->key.revision, at->value, idle);
  }
}

void WatchIndex::MarkMatching(tenants::Revision revision, const tenants::Change& change,
                              OfTenant& idle) {
  const std::string_view key = change.key();
  for (auto length = idle.prefix_lengths.begin();
       length != idle.prefix_lengths.end() && length->first <= key.size();) {
    const std::string_view prefix = key.substr(0, length->first);
    ++length;  // marking can erase the present one
    for (auto at = idle.by_prefix.lower_bound({prefix, 0});
         at != idle.by_prefix.end() && at->first.first == prefix;) {
      const Watch& watch = *at->second;
      at = watch.cursor <= revision && watch.Matches(change) ? Mark(at, revision, idle)
                                                             : std::next(at);
    }
  }
}

}  // namespace kvorum::etcd
