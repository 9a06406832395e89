#include "server/metadata/tenants/keyspace.h"

#include <algorithm>
#include <limits>
#include <optional>

#include "server/base/check.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::tenants {
namespace {

uint64_t HashOfLease(LeaseId id, int64_t ttl_seconds) {
  return HashNumbers({static_cast<uint64_t>(id.value()), static_cast<uint64_t>(ttl_seconds)});
}

// With these in an index, a read of the past follows a bounded number of a key's changes.
bool IsLandmark(const Change& change) {
  constexpr int64_t kOverwritesPerLandmark = 16;
  return change.before &&
         (!change.after || change.before.fields().version % kOverwritesPerLandmark == 0);
}

}  // namespace

uint64_t Keyspace::Hash() const {
  return HashNumbers(
      {content_hash_, history_hash_ + origins_.Hash(), static_cast<uint64_t>(revision_.value()),
       static_cast<uint64_t>(compacted_.value()), static_cast<uint64_t>(trimmed_.value())});
}

Revision Keyspace::oldest_retained() const {
  const bool has_first = !changes_.empty() && changes_.front().key.revision <= trimmed_;
  return std::max(has_first ? trimmed_ - 1 : trimmed_, Revision(1));
}

size_t Keyspace::Count(const KeyRange& range) const {
  if (range.is_single()) {
    return keys_.Contains(range.key) ? 1 : 0;
  }
  const size_t end = range.is_unbounded() ? keys_.size() : keys_.Rank(range.end);
  return end - std::min(end, keys_.Rank(range.key));
}

void Keyspace::Apply(const v1::TenantRevisionRecord& record, int32_t remaining,
                     RevisionProgress& progress, const Keyspace* twin) {
  const auto is_paused = [&] {
    return remaining > 0 && progress.changes >= record.change_count() - remaining;
  };
  const auto next_place = [&] { return Place{revision_ + 1, progress.changes++}; };
  for (; progress.operation < record.operations_size(); ++progress.operation) {
    const v1::TenantRevisionRecord::Operation& operation = record.operations(progress.operation);
    const KeyRange range{operation.key(), operation.range_end()};
    for (size_t count = operation.is_deletion() ? Count(range) : 1; count > 0; --count) {
      if (is_paused()) {
        return;
      }
      if (operation.is_deletion()) {
        Delete(KeyVersion(keys_.lower_bound(range.key)->value), next_place());
      } else {
        Put(operation, next_place(), twin);
      }
    }
  }
  if (const LeaseId id(record.ended_lease()); id != kNoLease) {
    const Lease* lease = leases_.Find(id);
    KVORUM_CHECK(lease != nullptr, "the unknown lease {} ends", id);
    for (; !lease->keys.empty(); lease = leases_.Find(id)) {
      if (is_paused()) {
        return;
      }
      Delete(KeyVersion(lease->keys.front().value), next_place());
    }
    content_hash_ -= HashOfLease(id, lease->ttl_seconds);
    leases_.Erase(id);
  }
  revision_ += progress.changes > 0 ? 1 : 0;
  KVORUM_CHECK(remaining == 0 && progress.changes == record.change_count() &&
                   revision_ == Revision(record.revision()),
               "a record of revision {} with {} changes gives revision {} with {}",
               record.revision(), record.change_count(), revision_, progress.changes);
  if (record.has_origin()) {
    origins_.Add(revision_, record.origin());
  }
}

// Overlapping deletions count some keys twice here, but a slice never exceeds `slice` changes.
int32_t Keyspace::RemainingAfterSlice(const v1::TenantRevisionRecord& record,
                                      RevisionProgress progress, int32_t slice) const {
  Work budget = slice * kWorkOfItem;
  int32_t remaining = record.change_count() - progress.changes;
  const auto take = [&](std::string_view key) {
    budget -= WorkOfKey(key);
    --remaining;
  };
  for (int i = progress.operation; i < record.operations_size() && budget > kNoWork; ++i) {
    const v1::TenantRevisionRecord::Operation& operation = record.operations(i);
    const KeyRange range{operation.key(), operation.range_end()};
    if (range.is_single()) {
      take(range.key);
      continue;
    }
    for (auto at = keys_.lower_bound(range.key);
         at != keys_.end() && range.Reaches(at->key) && budget > kNoWork; ++at) {
      take(at->key);
    }
  }
  if (const Lease* lease =
          record.ended_lease() == 0 ? nullptr : leases_.Find(LeaseId(record.ended_lease()))) {
    for (auto at = lease->keys.begin(); at != lease->keys.end() && budget > kNoWork; ++at) {
      take(at->key);
    }
  }
  return std::max(remaining, 0);
}

void Keyspace::Put(const v1::TenantRevisionRecord::Operation& put, Place place,
                   const Keyspace* twin) {
  const std::string_view key = put.key();
  const KeyVersion* live = keys_.Find(key);
  const KeyVersion::Fields fields{
      .create_revision = live == nullptr ? place.revision : live->fields().create_revision,
      .mod_revision = place.revision,
      .version = live == nullptr ? 1 : live->fields().version + 1,
      .lease = LeaseId(put.lease()),
      .index = place.index};
  const Change* same = twin == nullptr ? nullptr : twin->changes_.Find(place);
  const bool is_shared = same != nullptr && same->after && same->after.fields() == fields &&
                         same->after.key() == key && same->after.value() == put.value();
  KeyVersion version = is_shared ? same->after : KeyVersion(key, put.value(), fields);
  KeyVersion before = Store(version);
  SetChange(place, {std::move(before), std::move(version)});
}

void Keyspace::Delete(const KeyVersion& version, Place place) {
  Remove(version);
  SetChange(place, {.before = version});
}

KeyVersion Keyspace::Store(const KeyVersion& version) {
  KeyVersion before = keys_.Exchange(version.key(), version).value_or(KeyVersion());
  if (before) {
    Release(before);
  }
  bytes_ += version.charged_bytes();
  content_hash_ += version.hash();
  if (const LeaseId id = version.fields().lease; id != kNoLease) {
    Lease* lease = leases_.FindMutable(id);
    KVORUM_CHECK(lease != nullptr, "a key has the unknown lease {}", id);
    lease->keys.Insert(version.key(), version);
  }
  return before;
}

void Keyspace::Remove(const KeyVersion& version) {
  keys_.Erase(version.key());
  Release(version);
}

void Keyspace::Release(const KeyVersion& version) {
  bytes_ -= version.charged_bytes();
  content_hash_ -= version.hash();
  if (const LeaseId id = version.fields().lease; id != kNoLease) {
    leases_.FindMutable(id)->keys.Erase(version.key());
  }
}

void Keyspace::Grant(const v1::TenantLeaseRecord& record, Offset offset) {
  const LeaseId id(record.lease_id());
  KVORUM_CHECK(id != kNoLease && !leases_.Contains(id), "offset {}: the lease {} cannot be granted",
               offset, id);
  leases_.Insert(id, {.ttl_seconds = record.ttl_seconds(), .granted_at = offset});
  content_hash_ += HashOfLease(id, record.ttl_seconds());
}

void Keyspace::Load(const v1::TenantContentRecord& record, Offset offset, const Keyspace* twin) {
  origins_.Load(record);
  for (const v1::TenantLeaseRecord& lease : record.leases()) {
    if (!leases_.Contains(LeaseId(lease.lease_id()))) {
      Grant(lease, offset);
    }
  }
  for (const v1::TenantKey& key : record.keys()) {
    Store(LoadVersion(key, twin));
  }
  // A newer change, or the live key, has already created the change that a put completes here.
  for (const v1::TenantContentRecord::Change& change : record.changes()) {
    const Place place{Revision(change.revision()), change.index()};
    const Change* put = changes_.Find(place);
    KVORUM_CHECK((put == nullptr) == change.is_deletion(),
                 "offset {}: the change {} of revision {} does not fit the later ones", offset,
                 place.index, place.revision);
    KeyVersion after = put == nullptr ? KeyVersion() : put->after;
    SetChange(place, {LoadVersion(change.before()), std::move(after)});
  }
}

KeyVersion Keyspace::LoadVersion(const v1::TenantKey& record, const Keyspace* twin) {
  const KeyVersion* same =
      twin == nullptr ? nullptr : twin->keys_.Find(std::string_view(record.key()));
  const bool is_shared = same != nullptr && same->fields() == KeyVersion::FieldsOf(record) &&
                         same->value() == record.value();
  KeyVersion version = is_shared ? *same : KeyVersion(record);
  if (record.in_history()) {
    SetChange(version.place(), {.after = version});
  }
  return version;
}

void Keyspace::SetChange(Place place, Change change) {
  CountChange(place, change, 1);
  if (IsLandmark(change)) {
    landmarks_.Insert({change.before.key(), place}, change.before);
  }
  if (const std::optional<Change> replaced = changes_.Exchange(place, std::move(change))) {
    CountChange(place, *replaced, -1);
  }
}

void Keyspace::DropOldestChange() {
  const auto& [place, change] = changes_.front();
  origins_.DropThrough(place.revision);
  CountChange(place, change, -1);
  if (IsLandmark(change)) {
    landmarks_.Erase(std::pair(change.before.key(), place));
  }
  changes_.EraseFront();
}

void Keyspace::CountChange(Place place, const Change& change, int64_t sign) {
  history_bytes_ += sign * (Change::kOverheadBytes + change.before.charged_bytes());
  history_hash_ +=
      static_cast<uint64_t>(sign) *
      HashNumbers({static_cast<uint64_t>(place.revision.value()),
                   static_cast<uint64_t>(place.index), change.before.hash(), change.after.hash()});
}

void Keyspace::Advance(Revision revision, Revision compacted, Revision trimmed, int32_t max_drops) {
  KVORUM_CHECK(revision >= revision_ && compacted >= compacted_ && trimmed >= trimmed_ &&
                   trimmed <= compacted && compacted <= revision,
               "the revisions {}, {} and {} cannot follow {}, {} and {}", revision, compacted,
               trimmed, revision_, compacted_, trimmed_);
  if (max_drops == 0 && trimmed > trimmed_) {
    max_drops = std::numeric_limits<int32_t>::max();
  }
  revision_ = revision;
  compacted_ = compacted;
  trimmed_ = trimmed;
  for (; max_drops > 0 && is_trimming(); --max_drops) {
    DropOldestChange();
  }
}

void Keyspace::Purge(int32_t count) {
  for (; count > 0 && !changes_.empty(); --count) {
    DropOldestChange();
  }
  for (; count > 0 && !keys_.empty(); --count) {
    Remove(KeyVersion(keys_.front().value));
  }
  for (; count > 0 && !leases_.empty(); --count) {
    content_hash_ -= HashOfLease(leases_.front().key, leases_.front().value.ttl_seconds);
    leases_.EraseFront();
  }
}

void Keyspace::DropHistory() {
  changes_ = {};
  landmarks_ = {};
  origins_ = {};
  history_bytes_ = 0;
  history_hash_ = 0;
  compacted_ = revision_;
  trimmed_ = revision_;
}

}  // namespace kvorum::tenants
