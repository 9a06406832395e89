#include "server/controller/tenants/tenant_upkeep.h"

#include <algorithm>
#include <limits>

#include "server/base/mutants.h"
#include "server/metadata/tenants/tenant_credentials.h"

namespace kvorum::controller {

using tenants::Keyspace;
using tenants::Revision;
using tenants::Tenant;

void TenantUpkeep::Note(TimePoint due, TenantId id) {
  if (due < visits_.Find(id).value_or(kNever)) {
    visits_.Set(id, due);
  }
}

void TenantUpkeep::Clear() {
  visits_ = {};
  ages_.clear();
}

void TenantUpkeep::HandleTimer(Now now) {
  while (const std::optional<TenantId> id = visits_.FirstDue(now.now)) {
    visits_.Remove(*id);
    const Tenant* tenant = plan_.latest()->tenants().Find(*id);
    if (tenant == nullptr) {
      ages_.erase(*id);
      continue;
    }
    Ages& ages = ages_[*id];
    if (std::optional<v1::MetadataRecord> record = Visit(now, *tenant, ages)) {
      plan_.AppendBatch(now, {*std::move(record)});
      visits_.Set(*id, now.now + std::chrono::milliseconds(1));
      return;
    }
    if (!ages.young.empty() || IsHeldUntilResume(*plan_.latest(), *tenant->settings, generation_)) {
      visits_.Set(*id, now.now + kVisitInterval);
    }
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
  v1::TenantCompactionRecord& bounds = *record.mutable_tenant_compaction();
  bounds.set_tenant_id(tenant.id());
  bounds.set_compacted(keyspace.compacted());
  bounds.set_trimmed(keyspace.trimmed());
  // The limit applies to the changes from `compacted` on. They are the whole history only after the
  // trim, so compaction waits for it.
  if (keyspace.trimmed() < keyspace.compacted()) {
    Revision limit = std::min(keyspace.compacted(), ages.old);
    KVORUM_MUTANT(TrimsAtOnce, limit = keyspace.compacted());
    KVORUM_MUTANT(CompactedHistoryCounts,
                  if (keyspace.history_bytes() > tenant.settings->max_history_bytes())
                      bounds.set_compacted(keyspace.revision()));
    bounds.set_trimmed(EndOfSlice(keyspace, limit, std::numeric_limits<int64_t>::max()));
    return bounds.trimmed() > keyspace.trimmed() ? std::optional(record) : std::nullopt;
  }
  const int64_t limit = tenant.settings->max_history_bytes();
  const int64_t excess = keyspace.history_bytes() - (limit - limit / 10);
  ages.is_cutting = keyspace.history_bytes() > limit || (ages.is_cutting && excess > 0);
  if (ages.is_cutting) {
    bounds.set_compacted(EndOfSlice(keyspace, keyspace.revision(), excess));
  }
  return bounds.compacted() > keyspace.compacted() ? std::optional(record) : std::nullopt;
}

Revision TenantUpkeep::EndOfSlice(const Keyspace& keyspace, Revision limit, int64_t bytes) const {
  int32_t count = 0;
  Revision previous = 0;
  for (const auto& [place, change] : keyspace.changes()) {
    if (place.revision >= limit) {
      break;
    }
    if (place.revision != previous && (count >= slice_ || bytes <= 0)) {
      return place.revision;
    }
    previous = place.revision;
    ++count;
    bytes -= tenants::Change::kOverheadBytes + change.before.charged_bytes();
  }
  return limit;
}

std::optional<v1::MetadataRecord> TenantUpkeep::Empty(const Tenant& tenant) const {
  const v1::TenantState state = tenant.settings->state();
  if (state == v1::TENANT_STATE_IMPORTING) {
    return std::nullopt;
  }
  v1::MetadataRecord record;
  if (!tenant.keyspace.empty()) {
    record.mutable_tenant_purge()->set_tenant_id(tenant.id());
    record.mutable_tenant_purge()->set_count(slice_);
  } else if (state == v1::TENANT_STATE_DELETING) {
    record.mutable_remove_tenant()->set_tenant_id(tenant.id());
    record.mutable_remove_tenant()->set_name(tenant.settings->name());
  } else {
    *record.mutable_tenant() = tenant.ToRecord();
    record.mutable_tenant()->set_state(v1::TENANT_STATE_IMPORTING);
    record.mutable_tenant()->set_change("emptied for an import");
  }
  return record;
}

}  // namespace kvorum::controller
