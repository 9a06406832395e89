#include "tests/sim/tenants/tenant_model.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/base/check.h"
#include "server/metadata/metadata_level.h"

namespace kvorum::sim {
namespace {

bool HasWriteTag(const GhostBatch& batch) {
  return batch.records.back().write_reason().has_outcome();
}

}  // namespace

bool MayLackRoom(const World& world) {
  return world.options.memory_capacity > 0 || world.log.marks().Count(Mark::kDiskFilled) > 0;
}

int64_t TenantTimeline::HistoryBytes(int64_t revision) const {
  constexpr int64_t kBytesPerChange = 80;
  constexpr int64_t kBytesPerOrigin = 80;
  int64_t bytes = 0;
  for (auto at = origins.lower_bound(revision); at != origins.end(); ++at) {
    bytes += kBytesPerOrigin + std::ssize(at->second.user()) + std::ssize(at->second.address());
  }
  for (auto at = events.lower_bound(revision); at != events.end(); ++at) {
    for (const mvccpb::Event& event : at->second) {
      bytes += kBytesPerChange + ChargedBytes(event.prev_kv());
    }
  }
  return bytes;
}

void TenantModel::Restore(const std::map<uint64_t, PlainTenant>& tenants, size_t batches) {
  next_batch_ = batches;
  for (auto [id, state] : tenants) {
    state.end = Offset(0);
    state.serves = false;
    state.ending_lease = 0;
    state.requested_effect.clear();
    for (auto& [lease_id, lease] : state.leases) {
      lease = NewLease(lease.ttl_seconds);
      Promise(lease, world_.queue.now());
    }
    tenants_[id].id = id;
    tenants_[id].states.push_back(std::move(state));
  }
}

void TenantModel::Sweep() {
  for (; next_batch_ < world_.ghost.batches().size(); ++next_batch_) {
    Take(world_.ghost.batches()[next_batch_]);
  }
}

std::map<uint64_t, PlainTenant> TenantModel::StatesAt(Offset end) const {
  std::map<uint64_t, PlainTenant> states;
  for (const auto& [id, tenant] : tenants_) {
    const auto next = std::ranges::upper_bound(tenant.states, end, {}, &PlainTenant::end);
    if (next != tenant.states.begin() && !(tenant.is_removed && next == tenant.states.end())) {
      states.emplace(id, *std::prev(next));
    }
  }
  return states;
}

void TenantModel::Take(const GhostBatch& batch) {
  for (const v1::MetadataRecord& record : batch.records) {
    if (record.has_tenant()) {
      TakeSettings(batch, record.tenant());
    } else if (record.has_tenant_revision()) {
      TakeRevision(batch, record.tenant_revision());
    } else if (record.has_tenant_compaction()) {
      TakeCompaction(batch, record.tenant_compaction());
    } else if (record.has_tenant_content()) {
      TakeContent(batch, record.tenant_content());
    } else if (record.has_tenant_lease()) {
      const v1::TenantLeaseRecord& lease = record.tenant_lease();
      PlainTenant& state = Advance(lease.tenant_id(), batch);
      state.leases[lease.lease_id()] = NewLease(lease.ttl_seconds());
      state.requested_effect = EffectOfGrant(lease.lease_id(), lease.ttl_seconds());
      world_.log.Line("tenant {} at {}: {}", tenants_.at(lease.tenant_id()).name(), state.end,
                      state.requested_effect);
    } else if (record.has_remove_tenant()) {
      Advance(record.remove_tenant().tenant_id(), batch);
      tenants_.at(record.remove_tenant().tenant_id()).is_removed = true;
      world_.log.Hit(Mark::kTenantDeleted);
    }
  }
}

PlainTenant& TenantModel::Advance(uint64_t id, const GhostBatch& batch) {
  std::vector<PlainTenant>& states = tenants_.at(id).states;
  PlainTenant next = states.empty() ? PlainTenant() : states.back();
  next.end = batch.batch.end_offset();
  next.requested_effect.clear();
  return states.emplace_back(std::move(next));
}

void TenantModel::TakeSettings(const GhostBatch& batch, const v1::TenantRecord& record) {
  TenantTimeline& tenant = tenants_[record.id()];
  tenant.id = record.id();
  PlainTenant& state = Advance(record.id(), batch);
  const bool serves =
      record.state() == v1::TENANT_STATE_SERVING && record.generation() == world_.generation;
  world_.log.Line("tenant {} at {}: {}", record.name(), state.end, record.change());
  if (serves && !state.serves && state.settings != nullptr) {
    TakeJump(batch, record, state);
  } else if (record.state() == v1::TENANT_STATE_CLEARING) {
    if (!state.keys->empty()) {
      world_.log.Hit(Mark::kTenantImportReplaces);
    }
    state.keys = std::make_shared<const PlainKeys>();
    state.leases.clear();
  } else if (serves && state.serves && record.revision() == state.revision + 1) {
    KVORUM_CHECK(!tenant.opening.has_value() && tenant.events.contains(state.revision),
                 "invariant 61 TenantHistory: the revision of {} is raised without need",
                 record.name());
    state.revision = record.revision();
    world_.log.Hit(Mark::kTenantRevisionRaised);
  }
  if (!serves) {
    tenant.opening.reset();
    state.ending_lease = 0;
  }
  KVORUM_CHECK(record.revision() == state.revision,
               "invariant 58 TenantRevisions: offset {} sets the revision {} instead of {}",
               batch.batch.base_offset, record.revision(), state.revision);
  state.serves = serves;
  state.settings = std::make_shared<const v1::TenantRecord>(record);
  NoteRevision(tenant);
}

void TenantModel::TakeJump(const GhostBatch& batch, const v1::TenantRecord& record,
                           PlainTenant& state) {
  constexpr int64_t kStartOf2025Ms = 1'735'689'600'000;
  int64_t highest = state.revision;
  const bool ends_import = state.settings->state() == v1::TENANT_STATE_IMPORTING;
  if (ends_import) {
    const int64_t of_file = state.settings->import_revision();
    const int64_t distance = (batch.batch.append_time_ms - kStartOf2025Ms) * 100;
    state.base = state.base + distance <= of_file ? of_file : state.base;
    highest = std::max(highest, of_file);
  }
  world_.log.Hit(ends_import ? Mark::kTenantImported : Mark::kTenantJumped);
  // A backup from before a change of the base restores to lower revisions, which is a stated limit.
  for (const auto& [base, revision] : used_[record.id()]) {
    highest = base <= state.base ? std::max(highest, revision) : highest;
  }
  if (!ends_import && highest > state.revision) {
    world_.log.Hit(Mark::kTenantJumpedOverLostHistory);
  }
  KVORUM_CHECK(record.revision() > highest && record.compacted() == record.revision(),
               "invariant 58 TenantRevisions: {} jumps to {} and compacts {}, but has had {}",
               record.name(), record.revision(), record.compacted(), highest);
  state.revision = state.compacted = record.revision();
  state.trimmed = record.trimmed();
  tenants_.at(record.id()).jumps.insert(record.revision());
}

void TenantModel::TakeRevision(const GhostBatch& batch, const v1::TenantRevisionRecord& record) {
  TenantTimeline& tenant = tenants_.at(record.tenant_id());
  if (record.ended_lease() != 0 && !HasWriteTag(batch)) {
    const size_t serial = tenant.newest().leases.at(record.ended_lease()).serial;
    lease_lives_[serial].expired_at = world_.queue.now();
    CheckLeaseTime(serial);
    world_.log.Hit(Mark::kTenantLeaseExpired);
  }
  if (!tenant.opening.has_value() && record.remaining() == 0) {
    CompleteRevision(record, batch, batch);
  } else if (!tenant.opening.has_value()) {
    tenant.opening.emplace(batch, record, tenant.newest());
    Advance(tenant.id, batch).ending_lease = record.ended_lease();
  } else if (record.remaining() == 0) {
    const auto [first, opening, found] = *std::exchange(tenant.opening, std::nullopt);
    // The write was decided under the limits of its opening, so the state before it has those.
    const auto settings = std::exchange(Advance(tenant.id, batch).settings, found.settings);
    CompleteRevision(opening, first, batch);
    tenant.states.back().settings = settings;
    world_.log.Hit(first.batch.epoch == batch.batch.epoch ? Mark::kTenantRevisionSliced
                                                          : Mark::kTenantRevisionContinued);
  }
}

void TenantModel::CompleteRevision(const v1::TenantRevisionRecord& record, const GhostBatch& first,
                                   const GhostBatch& last) {
  PlainTenant& state = Advance(record.tenant_id(), last);
  state.ending_lease = 0;
  PlainRevision next(*state.keys, state.revision);
  for (const v1::TenantRevisionRecord::Operation& operation : record.operations()) {
    if (operation.is_deletion()) {
      next.Delete(operation.key(), operation.range_end());
    } else {
      next.Put(operation.key(), operation.value(), operation.lease());
    }
  }
  if (record.ended_lease() != 0) {
    next.EndLease(record.ended_lease());
    state.leases.erase(record.ended_lease());
  }
  KVORUM_CHECK(state.serves && record.revision() == next.revision(),
               "invariant 58 TenantRevisions: offset {} has revision {} after {}, serving: {}",
               last.batch.base_offset, record.revision(), state.revision, state.serves);
  TenantTimeline& tenant = tenants_.at(record.tenant_id());
  world_.log.Line("tenant {} at {}: {}", tenant.name(), state.end, next.Effect());
  if (HasWriteTag(first) || record.operations_size() > 0) {
    state.requested_effect = next.Effect();
  }
  if (!next.events().empty()) {
    state.revision = next.revision();
    state.keys = std::make_shared<const PlainKeys>(next.keys());
    tenant.events[state.revision] = next.events();
    KVORUM_CHECK(record.has_origin() && record.origin().user().empty() != HasWriteTag(first),
                 "invariant 61 TenantHistory: the revision {} lacks its caller", state.revision);
    tenant.origins[state.revision] = record.origin();
    NoteRevision(tenant);
  }
}

void TenantModel::TakeCompaction(const GhostBatch& batch,
                                 const v1::TenantCompactionRecord& record) {
  PlainTenant& state = Advance(record.tenant_id(), batch);
  const TenantTimeline& tenant = tenants_.at(record.tenant_id());
  world_.log.Line("tenant {} at {}: compacted {}, trimmed {}", tenant.name(), state.end,
                  record.compacted(), record.trimmed());
  if (HasWriteTag(batch)) {
    state.requested_effect = EffectOfCompaction(record.compacted());
  } else if (record.compacted() > state.compacted) {
    const int64_t limit = state.settings->max_history_bytes();
    const bool is_for_limit = tenant.HistoryBytes(record.compacted() - 1) > limit - limit / 10;
    KVORUM_CHECK(is_for_limit || MayLackRoom(world_),
                 "invariant 61 TenantHistory: {} is compacted to {}, further than its limit needs",
                 tenant.name(), record.compacted());
    world_.log.Hit(is_for_limit ? Mark::kTenantCompactedAutomatically : Mark::kTenantCutForRoom);
  }
  state.compacted = record.compacted();
  state.trimmed = record.trimmed();
}

void TenantModel::TakeContent(const GhostBatch& batch, const v1::TenantContentRecord& record) {
  PlainTenant& state = Advance(record.tenant_id(), batch);
  for (const v1::TenantLeaseRecord& lease : record.leases()) {
    // The import's end starts the lease. It follows the first commit of a step, but it can have
    // been appended long before a repeated step commits.
    if (!state.leases.contains(lease.lease_id())) {
      Promise(state.leases[lease.lease_id()] = NewLease(lease.ttl_seconds()), world_.queue.now());
    }
  }
  PlainKeys keys = *state.keys;
  for (const v1::TenantKey& key : record.keys()) {
    mvccpb::KeyValue& version = keys[key.key()];
    version.set_key(key.key());
    version.set_value(key.value());
    version.set_create_revision(key.create_revision());
    version.set_mod_revision(key.mod_revision());
    version.set_version(key.version());
    version.set_lease(key.lease());
  }
  state.keys = std::make_shared<const PlainKeys>(std::move(keys));
}

void TenantModel::NoteRevision(TenantTimeline& tenant) {
  const PlainTenant& state = tenant.newest();
  tenant.keys.emplace(state.revision, state.keys);
  int64_t& highest = used_[tenant.id][state.base];
  highest = std::max(highest, state.revision);
}

PlainLease TenantModel::NewLease(int64_t ttl_seconds) {
  lease_lives_.push_back({.ttl = std::chrono::seconds(ttl_seconds)});
  return {.ttl_seconds = ttl_seconds, .serial = lease_lives_.size() - 1};
}

void TenantModel::Promise(const PlainLease& lease, TimePoint sent) {
  LeaseLife& life = lease_lives_[lease.serial];
  life.renewed_at = std::max(life.renewed_at, sent);
  CheckLeaseTime(lease.serial);
}

void TenantModel::CheckLeaseTime(size_t serial) const {
  constexpr int64_t kPpm = 1'000'000;
  const LeaseLife& life = lease_lives_[serial];
  const Duration promised = life.ttl / (kPpm + world_.fastest_clock_ppm) * kPpm;
  KVORUM_CHECK(life.expired_at >= life.renewed_at + promised,
               "invariant 60 TenantLeaseTime: a lease of {} s expires {} ms after its renewal",
               life.ttl / std::chrono::seconds(1),
               (life.expired_at - life.renewed_at) / std::chrono::milliseconds(1));
}

}  // namespace kvorum::sim
