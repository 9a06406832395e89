#include "server/metadata/tenants/tenant.h"

#include <algorithm>
#include <utility>

#include "server/base/check.h"
#include "server/base/mutants.h"
#include "server/metadata/tenants/memory_use.h"

namespace kvorum::tenants {

bool Tenant::Serves(uint64_t generation) const {
  KVORUM_MUTANT(FrozenTenantServes, return IsReady(generation));
  return IsReady(generation) && !settings->is_frozen();
}

bool Tenant::is_full() const {
  constexpr int64_t kLargestRequestBytes = int64_t{3} << 19;
  const int64_t limit = settings->max_bytes();
  return limit - keyspace.bytes() < std::min(limit / 20, kLargestRequestBytes);
}

const v1::TenantBinding* Tenant::FindBinding(std::string_view principal) const {
  return tenants::FindBinding(*settings, principal);
}

v1::TenantRevisionRecord OpenRevision::NextSlice(int32_t slice) const {
  v1::TenantRevisionRecord next;
  next.set_tenant_id(record->tenant_id());
  next.set_revision(record->revision());
  next.set_change_count(record->change_count());
  next.set_remaining(working.RemainingAfterSlice(*record, progress, slice));
  return next;
}

v1::TenantRevisionRecord OpenRevision::ToRecord() const {
  v1::TenantRevisionRecord opening = *record;
  opening.set_remaining(record->change_count() - progress.changes);
  return opening;
}

const Lease* Tenant::FindLiveLease(LeaseId id) const {
  bool is_ending = open.has_value() && LeaseId(open->record->ended_lease()) == id;
  KVORUM_MUTANT(EndingLeaseRenewed, is_ending = false);
  return is_ending ? nullptr : keyspace.leases().Find(id);
}

int64_t Tenant::LiveMemory() const { return MemoryOfKeys(keyspace) + user_memory; }

uint64_t Tenant::Hash() const {
  const uint64_t hash =
      HashNumbers({settings_hash + static_cast<uint64_t>(longest_lease_seconds), keyspace.Hash()});
  return open.has_value() ? HashNumbers({hash, open->working.Hash()}) : hash;
}

int32_t Tenant::Apply(const v1::TenantRevisionRecord& record, const Tenant* twin) {
  const Keyspace* shared = twin == nullptr          ? nullptr
                           : twin->open.has_value() ? &twin->open->working
                                                    : &twin->keyspace;
  if (open.has_value()) {
    KVORUM_CHECK(record.operations().empty() && record.ended_lease() == 0 &&
                     record.revision() == open->record->revision(),
                 "a record of revision {} does not continue the open revision {}",
                 record.revision(), open->record->revision());
  } else if (record.remaining() > 0) {
    open = OpenRevision{std::make_shared<const v1::TenantRevisionRecord>(record), keyspace};
  } else {
    RevisionProgress progress;
    keyspace.Apply(record, /*remaining=*/0, progress, shared);
    return progress.changes;
  }
  const int32_t before = open->progress.changes;
  open->working.Apply(*open->record, record.remaining(), open->progress, shared);
  const int32_t applied = open->progress.changes - before;
  if (record.remaining() == 0) {
    keyspace = std::move(open->working);
    open.reset();
  }
  return applied;
}

v1::TenantRecord Tenant::ToRecord() const {
  v1::TenantRecord record = *settings;
  record.set_revision(keyspace.revision().value());
  record.set_compacted(keyspace.compacted().value());
  record.set_trimmed(keyspace.trimmed().value());
  record.set_longest_lease_seconds(longest_lease_seconds);
  return record;
}

void DrawMissingSecret(std::string (*secure_bytes)(), Random& random, v1::TenantRecord& record) {
  constexpr size_t kSecretBytes = 32;
  while (record.secret().size() < kSecretBytes) {
    *record.mutable_secret() +=
        secure_bytes != nullptr ? secure_bytes() : std::string(1, static_cast<char>(random.Next()));
  }
}

int64_t JumpDistance(int64_t wall_ms) {
  constexpr int64_t kStartOf2025Ms = 1'735'689'600'000;
  constexpr int64_t kRevisionsPerMs = 100;
  return std::max<int64_t>(wall_ms - kStartOf2025Ms, 0) * kRevisionsPerMs;
}

bool Jump(v1::TenantRecord& record, uint64_t generation, int64_t wall_ms) {
  constexpr int64_t kFallbackDistance = 1'000'000'000;
  const int64_t by_clock = record.base_revision() + JumpDistance(wall_ms);
  const bool is_clock_right = by_clock > record.revision();
  record.set_revision(is_clock_right ? by_clock : record.revision() + kFallbackDistance);
  record.set_compacted(record.revision());
  record.set_generation(generation);
  return is_clock_right;
}

}  // namespace kvorum::tenants
