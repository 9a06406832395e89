#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "server/base/time.h"
#include "server/controller/tenants/tenant_room.h"
#include "server/controller/tenants/tenant_turns.h"
#include "server/leader/plan.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum::controller {

// Does the work that would otherwise need an operator: it jumps the revision after a restore,
// continues open revisions, compacts and trims histories, and empties tenants that do not serve.
// It visits only the tenants that were written recently. Owned by TenantDuty; loop thread only.
class TenantUpkeep {
 public:
  // A revision is trimmed only after this time, so that watches and responses can still read it.
  static constexpr Duration kTrimDelay = std::chrono::seconds(5);
  static constexpr Duration kVisitInterval = std::chrono::milliseconds(250);

  // One record applies or drops about `slice` changes.
  TenantUpkeep(Plan& plan, const TenantRoom& room, tenants::Accounts& accounts, Random& random,
               uint64_t generation, int32_t slice, std::string (*secure_bytes)())
      : plan_(plan),
        room_(room),
        random_(random),
        secure_bytes_(secure_bytes),
        generation_(generation),
        slice_(slice),
        visits_(accounts) {}

  // Schedules a visit of the tenant, unless an earlier one is scheduled.
  void Note(TimePoint due, TenantId id) { visits_.Schedule(id, due); }
  // Schedules the visit that a write of the tenant needs.
  void NoteWrite(TimePoint now, TenantId id);
  // Keeps the tenant from jumping and from being emptied for `wait`, which replaces an earlier one.
  void AwaitLockHolders(TimePoint now, TenantId id, Duration wait);
  // The ends of those waits. Some can be in the past.
  const std::map<TenantId, TimePoint>& lock_waits() const { return lock_waits_; }
  void Clear();

  // Visits the tenants that are due, until it has appended about one slice. The next slice waits
  // for its commit, because other tenants' writes queue behind it on every controller.
  void HandleTimer(Now now);
  TimePoint NextDeadline() const { return IsAwaitingCommit() ? kNever : visits_.Next(); }

 private:
  struct Ages {
    std::deque<std::pair<TimePoint, tenants::Revision>> young;  // when each was first seen
    tenants::Revision old{-1};  // the last revision that is older than kTrimDelay
    bool is_cutting = false;    // the history is on its way from the limit to 90% of it
  };

  void TakeTurn(Now now, TenantId id, tenants::Work& budget);
  std::optional<v1::MetadataRecord> Visit(Now now, const tenants::Tenant& tenant, Ages& ages) const;
  std::optional<v1::MetadataRecord> Empty(const tenants::Tenant& tenant) const;
  bool IsAwaitingCommit() const { return plan_.committed_end() < appended_end_; }
  // Returns the record that makes the tenant's history smaller, if it should and can be.
  std::optional<v1::MetadataRecord> Shorten(Now now, const tenants::Tenant& tenant,
                                            Ages& ages) const;
  // Returns the bounds after one slice of the history is dropped. It drops the compacted changes up
  // to the time `kept_after_ms`, and `excess` bytes, but none from the revision `first_young` on.
  v1::TenantCompactionRecord Trim(const tenants::Keyspace& keyspace, tenants::Revision first_young,
                                  int64_t kept_after_ms, int64_t excess) const;

  Plan& plan_;
  const TenantRoom& room_;
  Random& random_;
  std::string (*const secure_bytes_)();
  const uint64_t generation_;
  const int32_t slice_;
  Offset appended_end_;
  TenantTurns visits_;
  std::map<TenantId, Ages> ages_;
  std::map<TenantId, TimePoint> lock_waits_;
};

}  // namespace kvorum::controller
