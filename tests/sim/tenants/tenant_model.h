#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "tests/sim/tenants/plain_keys.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

struct PlainLease {
  int64_t ttl_seconds = 0;
  size_t serial = 0;  // distinguishes the grants of one id
};

// A tenant after one committed record.
struct PlainTenant {
  Offset end;
  std::shared_ptr<const v1::TenantRecord> settings;  // its revisions are not kept current
  bool serves = false;
  int64_t revision = 1;
  int64_t compacted = -1;
  int64_t trimmed = -1;
  int64_t base = 0;  // the base revision that the rules of an import call for
  std::shared_ptr<const PlainKeys> keys = std::make_shared<const PlainKeys>();
  std::map<int64_t, PlainLease> leases;
  int64_t ending_lease = 0;      // an open revision ends it
  std::string requested_effect;  // of the record, if it carries the tag of a write
};

// All states of one tenant in one generation.
struct TenantTimeline {
  uint64_t id = 0;
  std::vector<PlainTenant> states;
  std::map<int64_t, std::shared_ptr<const PlainKeys>> keys;  // by revision
  std::map<int64_t, std::vector<mvccpb::Event>> events;      // by revision
  std::map<int64_t, v1::TenantOrigin> origins;               // by revision
  std::set<int64_t> jumps;                                   // the revisions at which they ended
  // The batch and the record that have opened an incomplete revision, and the state that they
  // found.
  std::optional<std::tuple<GhostBatch, v1::TenantRevisionRecord, PlainTenant>> opening;
  bool is_removed = false;

  const PlainTenant& newest() const { return states.back(); }
  const std::string& name() const { return states.front().settings->name(); }
  // Returns the size of the history from `revision` on.
  int64_t HistoryBytes(int64_t revision) const;
};

// Returns true if the leader may have been short of memory or disk so far.
bool MayLackRoom(const World& world);

// The highest revision that each tenant has had in any generation, by its base revision.
using UsedRevisions = std::map<uint64_t, std::map<int64_t, int64_t>>;

// Replays the committed log on plain maps, and checks the invariants 58 TenantRevisions,
// 60 TenantLeaseTime and 61 TenantHistory on its records. Owned by TenantWorkload.
class TenantModel {
 public:
  TenantModel(World& world, UsedRevisions& used) : world_(world), used_(used) {}

  // Starts from the states of a backup, which the first `batches` batches of the log hold.
  void Restore(const std::map<uint64_t, PlainTenant>& tenants, size_t batches);
  // Takes in the batches that were committed since the last call.
  void Sweep();

  // Notes that a client may rely on the lease for its time to live, counted from `sent`.
  void Promise(const PlainLease& lease, TimePoint sent);

  const std::map<uint64_t, TenantTimeline>& tenants() const { return tenants_; }
  // Returns the tenants that existed when the log ended at `end`.
  std::map<uint64_t, PlainTenant> StatesAt(Offset end) const;

 private:
  struct LeaseLife {
    Duration ttl;
    TimePoint renewed_at = {};  // when the last acknowledged renewal was sent
    TimePoint expired_at = kNever;
  };

  void Take(const GhostBatch& batch);
  // Adds a copy of the tenant's newest state, for the caller to change.
  PlainTenant& Advance(uint64_t id, const GhostBatch& batch);
  void TakeSettings(const GhostBatch& batch, const v1::TenantRecord& record);
  void TakeJump(const GhostBatch& batch, const v1::TenantRecord& record, PlainTenant& state);
  void TakeRevision(const GhostBatch& batch, const v1::TenantRevisionRecord& record);
  // Applies the revision of `record`, which is in `first` and complete with `last`.
  void CompleteRevision(const v1::TenantRevisionRecord& record, const GhostBatch& first,
                        const GhostBatch& last);
  void TakeCompaction(const GhostBatch& batch, const v1::TenantCompactionRecord& record);
  void TakeContent(const GhostBatch& batch, const v1::TenantContentRecord& record);
  PlainLease NewLease(int64_t ttl_seconds);
  void NoteRevision(TenantTimeline& tenant);
  void CheckLeaseTime(size_t serial) const;

  World& world_;
  UsedRevisions& used_;
  size_t next_batch_ = 0;
  std::map<uint64_t, TenantTimeline> tenants_;
  std::vector<LeaseLife> lease_lives_;  // by serial
};

}  // namespace kvorum::sim
