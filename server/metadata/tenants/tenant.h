#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "server/metadata/tenants/keyspace.h"

namespace kvorum::tenants {

// One tenant. Copies take O(1).
struct Tenant {
  // Its record without the revisions, which the keyspace has, and without `change`.
  std::shared_ptr<const v1::TenantRecord> settings;
  uint64_t settings_hash = 0;
  Keyspace keyspace;

  uint64_t id() const { return settings->id(); }
  // After a restore or a recovery, a tenant serves only once its revision has jumped.
  bool Serves(uint64_t generation) const {
    return settings->state() == v1::TENANT_STATE_SERVING && settings->generation() == generation;
  }
  // Returns null if the principal is not bound to this tenant.
  const v1::TenantBinding* FindBinding(std::string_view principal) const;
  uint64_t Hash() const { return HashNumbers({settings_hash, keyspace.Hash()}); }
  // Returns the record that leaves the tenant as it is.
  v1::TenantRecord ToRecord() const;
};

// Raises the revision of `record` above any that the tenant can have had, and compacts everything.
// Returns false if a clock was wrong, so that only a fixed distance could be added.
bool Jump(v1::TenantRecord& record, uint64_t generation, int64_t wall_ms);

// Returns the distance of a jump from the base revision.
Revision JumpDistance(int64_t wall_ms);

}  // namespace kvorum::tenants
