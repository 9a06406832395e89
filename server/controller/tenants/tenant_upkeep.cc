#include "server/controller/tenants/tenant_upkeep.h"

#include <algorithm>
#include <chrono>
#include <limits>

#include "server/base/mutants.h"
#include "server/commands/tenants/tenant_credentials.h"
#include "server/commands/tenants/tenant_writes.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::controller {

using tenants::Keyspace;
using tenants::Revision;
using tenants::Tenant;

namespace {

// Kept revisions expire together at this interval, so that a busy tenant causes few trims.
int64_t ExpiryIntervalMs(const Tenant& tenant) {
  return std::clamp<int64_t>(tenants::KeepHistoryMs(*tenant.settings) / 60, 1'000, 60'000);
}

// Returns the time after which compacted revisions are kept for the operator.
int64_t KeptAfterMs(const Tenant& tenant, int64_t wall_ms) {
  const int64_t keep_ms = tenants::KeepHistoryMs(*tenant.settings);
  return keep_ms == 0 ? std::numeric_limits<int64_t>::max()
                      : wall_ms - wall_ms % ExpiryIntervalMs(tenant) - keep_ms;
}

bool IsKept(const Keyspace& keyspace, Revision revision, int64_t kept_after_ms) {
  const tenants::Origin* origin = keyspace.origins().by_revision().Find(revision);
  return origin != nullptr && origin->time_ms() > kept_after_ms;
}

}  // namespace

void TenantUpkeep::NoteWrite(TimePoint now, TenantId id) {
  const Tenant* tenant = plan_.latest()->tenants().Find(id);
  Note(tenant != nullptr && tenant->open.has_value() ? now : now + kVisitInterval, id);
}

void TenantUpkeep::AwaitLockHolders(TimePoint now, TenantId id, Duration wait) {
  lock_waits_[id] = now + wait;
  Note(now, id);
}

void TenantUpkeep::Clear() {
  lock_waits_.clear();
  appended_end_ = Offset(0);
  visits_.Clear();
  ages_.clear();
}

void TenantUpkeep::HandleTimer(Now now) {
  if (!IsAwaitingCommit()) {
    visits_.Run(now.now, tenants::LeaderAllowance(slice_),
                [&](TenantId id, tenants::Work& budget) { TakeTurn(now, id, budget); });
  }
}

void TenantUpkeep::TakeTurn(Now now, TenantId id, tenants::Work& budget) {
  const Tenant* tenant = plan_.latest()->tenants().Find(id);
  if (const auto wait = lock_waits_.find(id); wait != lock_waits_.end()) {
    if (now.now < wait->second && tenant != nullptr && !tenant->Serves(generation_)) {
      visits_.Schedule(id, wait->second);
      return;
    }
    lock_waits_.erase(wait);
  }
  if (tenant == nullptr) {
    ages_.erase(id);
    return;
  }
  Ages& ages = ages_[id];
  if (std::optional<v1::MetadataRecord> record = Visit(now, *tenant, ages)) {
    const int64_t before = plan_.latest()->tenants().applied_changes;
    plan_.AppendBatch(now, {*std::move(record)});
    budget -= tenants::kWorkOfBatch +
              (plan_.latest()->tenants().applied_changes - before) * tenants::kWorkOfChange;
    appended_end_ = plan_.latest()->provenance().end_offset;
    visits_.Schedule(id, now.now);
  } else if (!ages.young.empty() ||
             IsHeldUntilResume(*plan_.latest(), *tenant->settings, generation_)) {
    visits_.Schedule(id, now.now + kVisitInterval);
  } else if (!tenant->keyspace.origins().empty() &&
             tenant->keyspace.trimmed() < tenant->keyspace.compacted()) {
    visits_.Schedule(id, now.now + std::chrono::milliseconds(ExpiryIntervalMs(*tenant)));
  }
}

std::optional<v1::MetadataRecord> TenantUpkeep::Visit(Now now, const Tenant& tenant,
                                                      Ages& ages) const {
  const Keyspace& keyspace = tenant.keyspace;
  if (tenant.settings->state() != v1::TENANT_STATE_SERVING) {
    ages = {};
    return Empty(tenant);
  }
  if (IsHeldUntilResume(*plan_.latest(), *tenant.settings, generation_)) {
    return std::nullopt;
  }
  v1::MetadataRecord record;
  if (tenant.settings->generation() != generation_) {
    v1::TenantRecord& jump = *record.mutable_tenant() = tenant.ToRecord();
    tenants::DrawMissingSecret(secure_bytes_, random_, jump);
    jump.set_change(tenants::Jump(jump, generation_, now.wall_ms)
                        ? "jump to a new revision"
                        : "jump by a fixed distance, because a clock is or was wrong");
    return record;
  }
  if (keyspace.revision() > (ages.young.empty() ? ages.old : ages.young.back().second)) {
    ages.young.emplace_back(now.now, keyspace.revision());
  }
  for (; !ages.young.empty() && ages.young.front().first + kTrimDelay <= now.now;
       ages.young.pop_front()) {
    ages.old = ages.young.front().second;
  }
  if (tenant.open.has_value()) {
    *record.mutable_tenant_revision() = tenant.open->NextSlice(slice_);
    return record;
  }
  return ages.old < Revision(0) ? std::nullopt : Shorten(now, tenant, ages);
}

std::optional<v1::MetadataRecord> TenantUpkeep::Shorten(Now now, const Tenant& tenant,
                                                        Ages& ages) const {
  const Keyspace& keyspace = tenant.keyspace;
  const int64_t limit = room_.HistoryLimit(tenant);
  const int64_t excess = keyspace.history_bytes() - (limit - limit / 10);
  ages.is_cutting = keyspace.history_bytes() > limit || (ages.is_cutting && excess > 0);
  Revision first_young = std::min(ages.old + 1, keyspace.revision());
  KVORUM_MUTANT(TrimsAtOnce, first_young = keyspace.revision());
  v1::MetadataRecord record;
  v1::TenantCompactionRecord& bounds = *record.mutable_tenant_compaction() =
      Trim(keyspace, first_young, KeptAfterMs(tenant, now.wall_ms), ages.is_cutting ? excess : 0);
  bounds.set_tenant_id(tenant.id().value());
  if (Revision(bounds.trimmed()) > keyspace.trimmed() || bounds.max_drops() > 0) {
    return record;
  }
  // The newest revision cannot be compacted, and it may hold all the values that it has deleted.
  bool may_raise = !tenant.settings->is_frozen();
  KVORUM_MUTANT(FrozenRevisionRises, may_raise = true);
  if (may_raise && keyspace.history_bytes() > limit && ages.old == keyspace.revision()) {
    v1::TenantRecord& raised = *record.mutable_tenant() = tenant.ToRecord();
    raised.set_revision((keyspace.revision() + 1).value());
    raised.set_change("raise the revision to release deleted values");
    return record;
  }
  return std::nullopt;
}

v1::TenantCompactionRecord TenantUpkeep::Trim(const Keyspace& keyspace, Revision first_young,
                                              int64_t kept_after_ms, int64_t excess) const {
  Revision first_kept = first_young;
  Revision last_dropped{-1};
  bool is_divided = keyspace.is_trimming();
  int32_t drops = 0;
  const tenants::Work slice = slice_ * tenants::kWorkOfItem;
  tenants::Work work;
  for (const auto& [place, change] : keyspace.changes()) {
    if (place.revision != last_dropped && place.revision >= keyspace.trimmed()) {
      if (place.revision >= first_young || work >= slice ||
          (excess <= 0 && (place.revision >= keyspace.compacted() ||
                           IsKept(keyspace, place.revision, kept_after_ms)))) {
        first_kept = std::min(first_young, place.revision);
        break;
      }
    } else if (work >= 2 * slice) {
      first_kept = last_dropped + 1;
      is_divided = true;
      break;
    }
    const tenants::Origin* origin =
        place.index == 0 ? keyspace.origins().by_revision().Find(place.revision) : nullptr;
    const int64_t bytes = tenants::Change::kOverheadBytes + change.before.charged_bytes() +
                          (origin == nullptr ? 0 : origin->charged_bytes());
    last_dropped = place.revision;
    ++drops;
    work += tenants::WorkOfKey(change.key());
    bool counts = true;
    KVORUM_MUTANT(CompactedHistoryCounts, counts = place.revision >= keyspace.compacted());
    excess -= counts ? bytes : 0;
  }
  v1::TenantCompactionRecord bounds;
  const Revision compacted =
      drops > 0 ? std::max(keyspace.compacted(), last_dropped + 1) : keyspace.compacted();
  bounds.set_compacted(compacted.value());
  bounds.set_trimmed(std::max(keyspace.trimmed(), std::min(first_kept, compacted)).value());
  bounds.set_max_drops(is_divided ? drops : 0);
  return bounds;
}

std::optional<v1::MetadataRecord> TenantUpkeep::Empty(const Tenant& tenant) const {
  const v1::TenantState state = tenant.settings->state();
  if (state == v1::TENANT_STATE_IMPORTING) {
    return std::nullopt;
  }
  v1::MetadataRecord record;
  if (!tenant.keyspace.empty()) {
    record.mutable_tenant_purge()->set_tenant_id(tenant.id().value());
    record.mutable_tenant_purge()->set_count(slice_);
  } else if (state == v1::TENANT_STATE_DELETING) {
    record.mutable_remove_tenant()->set_tenant_id(tenant.id().value());
    record.mutable_remove_tenant()->set_name(tenant.settings->name());
  } else {
    *record.mutable_tenant() = tenant.ToRecord();
    record.mutable_tenant()->set_state(v1::TENANT_STATE_IMPORTING);
    record.mutable_tenant()->set_change("emptied for an import");
  }
  return record;
}

}  // namespace kvorum::controller
