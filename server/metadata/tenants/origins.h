#pragma once

#include <cstdint>
#include <optional>

#include "kvorum/v1/record.pb.h"
#include "server/base/persistent_map.h"
#include "server/base/shared_bytes.h"
#include "server/metadata/tenants/key_version.h"

namespace kvorum::tenants {

// The time and the caller of one revision. Copies share one allocation.
class Origin {
 public:
  // An origin's cost beyond the caller's name and address.
  static constexpr int64_t kOverheadBytes = 80;

  explicit Origin(const v1::TenantOrigin& record);

  int64_t time_ms() const { return time_ms_; }
  int64_t charged_bytes() const { return kOverheadBytes + std::ssize(caller_.view()) - 1; }
  uint64_t Hash(Revision revision) const;
  void ToRecord(v1::TenantOrigin& record) const;

 private:
  int64_t time_ms_;
  SharedBytes caller_;  // the address, a line feed and the user
};

// The origins of the revisions in one tenant's history. Revisions from below level 12 have none.
// Copies take O(1).
class Origins {
 public:
  using Map = PersistentMap<Revision, Origin>;

  const Map& by_revision() const { return by_revision_; }
  // Returns the time of the last revision that was dropped, or 0 if that is unknown. The history
  // has the state of every moment since.
  int64_t trimmed_time_ms() const { return trimmed_time_ms_; }
  // Returns the first time for which RevisionAt has an answer, or 0 if there is none.
  int64_t oldest_time_ms() const;
  bool empty() const { return by_revision_.empty() && trimmed_time_ms_ == 0; }
  // These two return 0 if it is empty.
  int64_t bytes() const { return bytes_; }
  uint64_t Hash() const { return hash_ + static_cast<uint64_t>(trimmed_time_ms_); }

  // Returns a revision that has the state at `time_ms`, or nullopt if the origins do not reach back
  // that far. If a leader's clock has stepped back, one of the matching revisions is chosen.
  std::optional<Revision> RevisionAt(int64_t time_ms, Revision newest) const;

  void Add(Revision revision, const v1::TenantOrigin& record);
  void Load(const v1::TenantContentRecord& record);
  // Drops the origins up to and including that of `revision`.
  void DropThrough(Revision revision);

 private:
  Map by_revision_;
  int64_t trimmed_time_ms_ = 0;
  int64_t bytes_ = 0;
  uint64_t hash_ = 0;
};

}  // namespace kvorum::tenants
