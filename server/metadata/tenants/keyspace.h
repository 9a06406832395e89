#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/metadata/tenants/key_version.h"
#include "server/metadata/tenants/origins.h"

namespace kvorum::tenants {

// One change of one key. `before` is none for a creation, and `after` for a deletion.
struct Change {
  // A change's cost beyond the version that it keeps.
  static constexpr int64_t kOverheadBytes = 80;

  KeyVersion before;
  KeyVersion after;

  std::string_view key() const { return after ? after.key() : before.key(); }
};

struct Lease {
  int64_t ttl_seconds = 0;
  Offset granted_at;  // at or after the offset of its record; not part of the state
  PersistentMap<std::string_view, KeyVersion> keys;
};

// How much of a revision's record has been applied.
struct RevisionProgress {
  int operation = 0;  // the first that is not complete
  int32_t changes = 0;
};

// The keys, leases and history of one tenant. Copies take O(1) and share structure. A record that
// cannot be applied ends the process, with a message that has no key and no value.
//
// For example, let revision 2 put a=x, revision 3 put a=y and b=z, and revision 4 delete a:
//
//   keys        b: z@3.1
//   changes     2.0: none -> x@2.0    3.0: x@2.0 -> y@3.0    3.1: none -> z@3.1
//               4.0: y@3.0 -> none
//   landmarks   (a, 4.0): y@3.0
//
// A read of `a` at revision 2 is at the place 3.0. It starts from the key's first landmark at or
// after that place, or else from the live version, and so finds y@3.0. That version is not older
// than the place, so the read looks up the change 3.0, and returns its earlier version x@2.0.
// Trimming to revision 4 drops the first three changes, and with them x.
class Keyspace {
 public:
  using Keys = PersistentMap<std::string_view, KeyVersion, /*IsRanked=*/true>;
  using Changes = PersistentMap<Place, Change, /*IsRanked=*/true>;
  using Landmarks = PersistentMap<std::pair<std::string_view, Place>, KeyVersion>;
  using Leases = PersistentMap<LeaseId, Lease>;

  const Keys& keys() const { return keys_; }
  const Leases& leases() const { return leases_; }
  // Every change from the revision trimmed() on. Older ones can precede them while a trim lasts.
  const Changes& changes() const { return changes_; }
  // The versions that some of those changes have ended, by key and by the place of the change.
  // These are all deletions and every 16th overwrite of a key.
  const Landmarks& landmarks() const { return landmarks_; }
  const Origins& origins() const { return origins_; }

  Revision revision() const { return revision_; }
  Revision compacted() const { return compacted_; }
  Revision trimmed() const { return trimmed_; }
  // Returns the first revision whose state the history can rebuild. An import or a restore leaves
  // no changes of the revision trimmed(), so the state before that is then unknown.
  Revision oldest_retained() const;
  int64_t bytes() const { return bytes_; }
  int64_t history_bytes() const { return history_bytes_ + origins_.bytes(); }
  bool empty() const { return keys_.empty() && leases_.empty() && changes_.empty(); }
  bool is_trimming() const { return !changes_.empty() && changes_.front().key.revision < trimmed_; }
  uint64_t Hash() const;

  // Returns the number of live keys in `range`, in O(log n).
  size_t Count(const KeyRange& range) const;

  // Continues `record` until `remaining` of its changes are left. With the last change, the
  // revision rises. Before that, the keyspace must not be read. If `twin` has the same change, its
  // version is shared instead of allocated. It can be null.
  void Apply(const v1::TenantRevisionRecord& record, int32_t remaining, RevisionProgress& progress,
             const Keyspace* twin);
  // Returns how many changes of `record` should be left after the next slice, which has about
  // `slice` changes of short keys, and at least one change.
  int32_t RemainingAfterSlice(const v1::TenantRevisionRecord& record, RevisionProgress progress,
                              int32_t slice) const;
  void Grant(const v1::TenantLeaseRecord& record, Offset offset);
  // Shares the versions that are live in `twin`, which can be null.
  void Load(const v1::TenantContentRecord& record, Offset offset, const Keyspace* twin = nullptr);
  // Raises the three revisions. Drops up to `max_drops` of the changes below `trimmed`. If that is
  // 0, it drops all of them, unless `trimmed` stays as it is.
  void Advance(Revision revision, Revision compacted, Revision trimmed, int32_t max_drops = 0);
  // Removes up to `count` changes, keys and leases, in that order.
  void Purge(int32_t count);
  // Forgets all changes in O(1), and refuses reads of earlier revisions.
  void DropHistory();
  void DropOrigins() { origins_ = {}; }

 private:
  void Put(const v1::TenantRevisionRecord::Operation& put, Place place, const Keyspace* twin);
  void Delete(const KeyVersion& version, Place place);
  // Makes `version` the live one, and returns the one that it replaces.
  KeyVersion Store(const KeyVersion& version);
  void Remove(const KeyVersion& version);
  // Takes a version that is no longer live out of the sums and out of its lease.
  void Release(const KeyVersion& version);
  KeyVersion LoadVersion(const v1::TenantKey& record, const Keyspace* twin = nullptr);
  // Adds a change, or replaces the one at `place`.
  void SetChange(Place place, Change change);
  void DropOldestChange();
  void CountChange(Place place, const Change& change, int64_t sign);

  Keys keys_;
  Leases leases_;
  Changes changes_;
  Landmarks landmarks_;
  Origins origins_;
  Revision revision_{1};
  Revision compacted_{-1};
  Revision trimmed_{-1};
  int64_t bytes_ = 0;
  int64_t history_bytes_ = 0;
  uint64_t content_hash_ = 0;
  uint64_t history_hash_ = 0;
};

}  // namespace kvorum::tenants
