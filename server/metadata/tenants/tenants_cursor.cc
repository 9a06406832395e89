// Turns the tenants into records: each tenant's settings, leases, keys, changes, origins and open
// revision, in that order. The members and the vacated ports follow.

#include <cstdint>
#include <memory>
#include <utility>

#include "server/metadata/tenants/tenant.h"
#include "server/metadata/tenants/tenants_image.h"

namespace kvorum {

struct TenantsCursor::State {
  // A record ends with the item that reaches this size, so it fits into a snapshot's chunk.
  static constexpr int64_t kRecordBytes = 64 << 10;
  static constexpr int64_t kItemBytes = 32;

  bool FillContent(v1::TenantContentRecord& record);
  bool FillOrigins(v1::TenantContentRecord& record);
  int64_t Write(const tenants::KeyVersion& version, v1::TenantKey& record) const;

  decltype(TenantsImage::by_id)::const_iterator next_tenant;
  decltype(TenantsImage::members)::const_iterator next_member;
  decltype(TenantsImage::vacated_ports)::const_iterator next_port;
  const tenants::Tenant* tenant = nullptr;
  tenants::Keyspace::Leases::const_iterator next_lease = {};
  tenants::Keyspace::Keys::const_iterator next_key = {};
  tenants::Place changes_end = {};  // the changes from here on are written
  tenants::Origins::Map::const_iterator next_origin = {};
  bool owes_trimmed_time = false;
};

int64_t TenantsCursor::State::Write(const tenants::KeyVersion& version,
                                    v1::TenantKey& record) const {
  version.ToRecord(record);
  const tenants::Keyspace::Changes& changes = tenant->keyspace.changes();
  record.set_in_history(!changes.empty() && version.place() >= changes.front().key);
  return version.charged_bytes();
}

bool TenantsCursor::State::FillContent(v1::TenantContentRecord& record) {
  const tenants::Keyspace& keyspace = tenant->keyspace;
  record.Clear();
  record.set_tenant_id(tenant->id().value());
  int64_t bytes = 0;
  for (; bytes < kRecordBytes && next_lease != keyspace.leases().end(); ++next_lease) {
    v1::TenantLeaseRecord& lease = *record.add_leases();
    lease.set_lease_id(next_lease->key.value());
    lease.set_ttl_seconds(next_lease->value.ttl_seconds);
    bytes += kItemBytes;
  }
  for (; bytes < kRecordBytes && next_key != keyspace.keys().end(); ++next_key) {
    bytes += Write(next_key->value, *record.add_keys());
  }
  while (bytes < kRecordBytes) {
    const auto* newest =
        keyspace.changes().FindLast([this](tenants::Place place) { return place < changes_end; });
    if (newest == nullptr) {
      break;
    }
    changes_end = newest->key;
    // The mark `in_history` of the version that it wrote is all that a creation needs.
    if (const tenants::Change& change = newest->value; change.before) {
      v1::TenantContentRecord::Change& out = *record.add_changes();
      out.set_revision(changes_end.revision.value());
      out.set_index(changes_end.index);
      out.set_is_deletion(!change.after);
      bytes += Write(change.before, *out.mutable_before());
    }
  }
  return bytes > 0 || FillOrigins(record);
}

bool TenantsCursor::State::FillOrigins(v1::TenantContentRecord& record) {
  const tenants::Origins& origins = tenant->keyspace.origins();
  if (std::exchange(owes_trimmed_time, false)) {
    record.set_trimmed_time_ms(origins.trimmed_time_ms());
  }
  for (int64_t bytes = 0; bytes < kRecordBytes && next_origin != origins.by_revision().end();
       ++next_origin) {
    v1::TenantOrigin& origin = *record.add_origins();
    next_origin->value.ToRecord(origin);
    origin.set_revision(next_origin->key.value());
    bytes += next_origin->value.charged_bytes();
  }
  return record.trimmed_time_ms() != 0 || !record.origins().empty();
}

TenantsCursor::TenantsCursor(const TenantsImage& image)
    : state_(new State{image.by_id.begin(), image.members.begin(), image.vacated_ports.begin()}) {}

TenantsCursor::TenantsCursor(const TenantsCursor& other)
    : state_(std::make_unique<State>(*other.state_)) {}

TenantsCursor& TenantsCursor::operator=(const TenantsCursor& other) {
  if (this != &other) {
    *state_ = *other.state_;
  }
  return *this;
}

TenantsCursor::~TenantsCursor() = default;

bool TenantsCursor::Next(v1::MetadataRecord& record) {
  State& state = *state_;
  if (state.tenant != nullptr) {
    if (state.FillContent(*record.mutable_tenant_content())) {
      return true;
    }
    record.Clear();
    if (const auto& open = std::exchange(state.tenant, nullptr)->open; open.has_value()) {
      *record.mutable_tenant_revision() = open->ToRecord();
      return true;
    }
  }
  if (state.next_tenant != decltype(state.next_tenant)()) {
    state.tenant = state.next_tenant->value.get();
    ++state.next_tenant;
    state.next_lease = state.tenant->keyspace.leases().begin();
    state.next_key = state.tenant->keyspace.keys().begin();
    state.changes_end = tenants::Place::After(state.tenant->keyspace.revision());
    state.next_origin = state.tenant->keyspace.origins().by_revision().begin();
    state.owes_trimmed_time = true;
    *record.mutable_tenant() = state.tenant->ToRecord();
    return true;
  }
  if (state.next_member != decltype(state.next_member)()) {
    *record.mutable_etcd_member() = state.next_member->value.ToRecord(state.next_member->key);
    ++state.next_member;
    return true;
  }
  if (state.next_port != decltype(state.next_port)()) {
    *record.mutable_vacated_port() = state.next_port->value;
    ++state.next_port;
    return true;
  }
  return false;
}

}  // namespace kvorum
