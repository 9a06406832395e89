#include "server/etcd/front/watch_index.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "server/base/check.h"
#include "server/base/mutants.h"
#include "server/metadata/tenants/tenant.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::etcd {
namespace {

// The kinds of events that a watch sends, as bits. A change never visits a watch that filters it.
constexpr int kPutEvents = 1;
constexpr int kDeletionEvents = 2;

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

class WatchIndex::OfTenant final : public Task, public std::enable_shared_from_this<OfTenant> {
 public:
  OfTenant(TenantId id, WatchIndex& index) : id_(id), index_(index) {}

  bool empty() const { return watches_.empty(); }
  bool is_current() const { return empty() || next_.revision > revision_; }

  void Add(tenants::Revision revision, Watch& watch) {
    if (empty()) {
      revision_ = revision;
      SkipToEnd();
    }
    const Key key = KeyOf(watch);
    const bool is_new = watches_.emplace(key, &watch).second;
    KVORUM_CHECK(is_new, "the watch {} is already idle", watch.serial);
    ++prefix_lengths_[{std::get<0>(key), std::get<1>(key).size()}];
    watch.state = Watch::State::kIdle;
  }

  void Remove(const Watch& watch) {
    const auto at = watches_.find(KeyOf(watch));
    KVORUM_CHECK(at != watches_.end(), "the watch {} is not in the index", watch.serial);
    Erase(at);
  }

  void Follow(const tenants::Keyspace& keyspace) {
    revision_ = keyspace.revision();
    if (is_current()) {
      return;
    }
    changes_ = keyspace.changes();
    bool has_gap = keyspace.trimmed() > next_.revision;
    KVORUM_MUTANT(GapMarksNoWatch, has_gap = false);
    if (has_gap) {
      gap_ = Gap{.from = gap_.has_value() ? gap_->from : next_};
      next_ = {keyspace.trimmed(), 0};
      at_ = {};
    }
    index_.scheduler_.Add(id_, shared_from_this());
  }

  void Step(Work& budget) override {
    const Work before = budget;
    bool is_done = !gap_.has_value() || MarkBelowGap(budget);
    for (auto at = changes_.lower_bound(next_); is_done && at != changes_.end() && !empty(); ++at) {
      next_ = at->key;
      is_done = budget > kNoWork && MarkMatching(at->value, budget);
    }
    index_.charge_(id_, before - budget);
    if (is_done) {
      SkipToEnd();
    } else {
      index_.scheduler_.Add(id_, shared_from_this());
    }
  }

 private:
  // The kinds of events, the prefix and the serial number. The view points into the watch.
  using Key = std::tuple<int, std::string_view, uint64_t>;
  using Watches = std::map<Key, Watch*>;

  // The next watch to compare with the change at `next_`.
  struct Position {
    int kinds = 0;
    size_t prefix_length = 0;
    uint64_t serial = 0;
  };

  // Changes from `from` on were trimmed before they were examined, for example in a snapshot.
  struct Gap {
    tenants::Place from;
    std::tuple<int, std::string, uint64_t> next_watch = {};
  };

  static Key KeyOf(const Watch& watch) {
    return {(watch.sends_puts ? kPutEvents : 0) | (watch.sends_deletions ? kDeletionEvents : 0),
            SharedPrefix(watch.range()), watch.serial};
  }

  void SkipToEnd() {
    next_ = tenants::Place::After(revision_);
    changes_ = {};
    at_ = {};
    gap_.reset();
  }

  // These two return false if the budget has ended first.
  bool MarkBelowGap(Work& budget) {
    for (auto at = watches_.lower_bound(Key(gap_->next_watch)); at != watches_.end();
         budget -= tenants::kWorkOfItem) {
      if (budget <= kNoWork) {
        gap_->next_watch = at->first;
        return false;
      }
      at = at->second->cursor.revision < next_.revision ? Mark(at, gap_->from) : std::next(at);
    }
    gap_.reset();
    return true;
  }

  bool MarkMatching(const tenants::Change& change, Work& budget) {
    const std::string_view key = change.key();
    budget -= tenants::kWorkOfItem;
    for (const int kinds :
         {change.after ? kPutEvents : kDeletionEvents, kPutEvents | kDeletionEvents}) {
      at_ = kinds > at_.kinds ? Position{kinds} : at_;
      while (kinds == at_.kinds) {
        const auto length = prefix_lengths_.lower_bound({kinds, at_.prefix_length});
        if (length == prefix_lengths_.end() || length->first > std::pair(kinds, key.size())) {
          break;
        }
        at_ =
            length->first.second > at_.prefix_length ? Position{kinds, length->first.second} : at_;
        if (!MarkWithPrefix(change, key.substr(0, at_.prefix_length), budget)) {
          return false;
        }
        at_ = {kinds, at_.prefix_length + 1};
        if (budget <= kNoWork) {
          return false;
        }
      }
    }
    at_ = {};
    return true;
  }

  bool MarkWithPrefix(const tenants::Change& change, std::string_view prefix, Work& budget) {
    budget -= tenants::WorkOfKey(prefix);
    for (auto at = watches_.lower_bound({at_.kinds, prefix, at_.serial});
         at != watches_.end() && at->first <= Key(at_.kinds, prefix, UINT64_MAX);) {
      const Watch& watch = *at->second;
      at_.serial = watch.serial + 1;
      at = watch.cursor <= next_ && watch.Matches(change) ? Mark(at, next_) : std::next(at);
      if ((budget -= tenants::WorkOfKey(change.key())) <= kNoWork) {
        return false;
      }
    }
    return true;
  }

  Watches::iterator Mark(Watches::iterator at, tenants::Place from) {
    Watch& watch = *at->second;
    KVORUM_MUTANT(IdleCursorStays, from = watch.cursor);
    // A cursor that stayed at the last event could be below `trimmed`, although nothing was missed.
    watch.cursor = std::max(watch.cursor, from);
    watch.state = Watch::State::kMarked;
    watch.on_marked(watch);
    return Erase(at);
  }

  Watches::iterator Erase(Watches::iterator at) {
    const auto length =
        prefix_lengths_.find({std::get<0>(at->first), std::get<1>(at->first).size()});
    if (--length->second == 0) {
      prefix_lengths_.erase(length);
    }
    return watches_.erase(at);
  }

  const TenantId id_;
  WatchIndex& index_;
  Watches watches_;
  std::map<std::pair<int, size_t>, size_t> prefix_lengths_;  // the number of watches, by kinds too
  tenants::Revision revision_{0};                            // of the newest image
  tenants::Keyspace::Changes changes_;                       // of it; empty once all are examined
  tenants::Place next_;                                      // the first change to examine
  Position at_;
  std::optional<Gap> gap_;
};

void WatchIndex::Add(TenantId tenant, tenants::Revision revision, Watch& watch) {
  KVORUM_CHECK(watch.cursor.revision > revision,
               "the watch {} becomes idle at revision {}, before the end of {}", watch.serial,
               watch.cursor.revision, revision);
  std::shared_ptr<OfTenant>& idle = tenants_[tenant];
  if (idle == nullptr) {
    idle = std::make_shared<OfTenant>(tenant, *this);
  }
  idle->Add(revision, watch);
}

void WatchIndex::Remove(TenantId tenant, const Watch& watch) {
  KVORUM_CHECK(watch.state == Watch::State::kIdle, "the watch {} is not idle", watch.serial);
  OfTenant& idle = *tenants_.at(tenant);
  idle.Remove(watch);
  if (idle.empty()) {
    tenants_.erase(tenant);
  }
}

void WatchIndex::OnImage(const TenantsImage& before, const TenantsImage& image) {
  if (tenants_.empty()) {
    return;
  }
  image.by_id.VisitChangedSince(before.by_id, [this](const auto& entry) {
    const auto idle = tenants_.find(entry.key);
    if (idle != tenants_.end() && idle->second->empty()) {
      tenants_.erase(idle);
    } else if (idle != tenants_.end()) {
      idle->second->Follow(entry.value->keyspace);
    }
  });
}

bool WatchIndex::IsCurrent(TenantId tenant) const {
  const auto idle = tenants_.find(tenant);
  return idle == tenants_.end() || idle->second->is_current();
}

}  // namespace kvorum::etcd
