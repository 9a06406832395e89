#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "server/base/random.h"
#include "server/metadata/tenants/keyspace.h"
#include "server/metadata/tenants/tenants_image.h"
#include "server/metadata/tenants/users.h"

namespace kvorum::tenants {

inline constexpr int64_t kDefaultKeepHistoryMs = 3'600'000;

// Returns for how long the leader keeps compacted revisions that have an origin.
inline int64_t KeepHistoryMs(const v1::TenantRecord& settings) {
  return settings.has_keep_history_ms() ? settings.keep_history_ms() : kDefaultKeepHistoryMs;
}

// A revision that is too large for one record. Its slices change a working copy of the keyspace,
// which replaces the tenant's with the last slice.
struct OpenRevision {
  std::shared_ptr<const v1::TenantRevisionRecord> record;  // that has opened it
  Keyspace working;
  RevisionProgress progress = {};

  // Returns the record that applies the next slice.
  v1::TenantRevisionRecord NextSlice(int32_t slice) const;
  // Returns the record that opens the revision and brings it this far, for a snapshot.
  v1::TenantRevisionRecord ToRecord() const;
};

// One tenant. Copies take O(1).
struct Tenant {
  // Its record without the revisions, which the keyspace has, the longest lease and `change`.
  std::shared_ptr<const v1::TenantRecord> settings;
  uint64_t settings_hash = 0;
  Keyspace keyspace;                 // has only complete revisions
  std::optional<OpenRevision> open;  // while it is set, no other record changes the keyspace
  std::shared_ptr<const Users> users = nullptr;  // of `settings`
  int64_t user_memory = 0;                       // of `users`; see memory_use.h
  int64_t longest_lease_seconds = 0;             // see TenantRecord

  TenantId id() const { return TenantId(settings->id()); }
  // After a restore or a recovery, a tenant is ready only once its revision has jumped.
  bool IsReady(uint64_t generation) const {
    return settings->state() == v1::TENANT_STATE_SERVING && settings->generation() == generation;
  }
  // Returns true if the tenant is ready and not frozen.
  bool Serves(uint64_t generation) const;
  // Returns true if less than 5% of the keys' limit is left, and less than the largest request.
  bool is_full() const;
  // Returns null if the principal is not bound to this tenant.
  const v1::TenantBinding* FindBinding(std::string_view principal) const;
  // Returns null if the lease does not exist, or if the open revision ends it.
  const Lease* FindLiveLease(LeaseId id) const;
  // Returns the memory of the keys, leases, users and roles.
  int64_t LiveMemory() const;
  uint64_t Hash() const;
  // Applies a revision or a slice, and returns the number of its changes. New versions are shared
  // with `twin` if that has them. It can be null.
  int32_t Apply(const v1::TenantRevisionRecord& record, const Tenant* twin);
  // Returns the record that leaves the tenant as it is.
  v1::TenantRecord ToRecord() const;
};

// Raises the revision of `record` above any that the tenant can have had, and compacts everything.
// Returns false if a clock was wrong, so that only a fixed distance could be added.
bool Jump(v1::TenantRecord& record, uint64_t generation, int64_t wall_ms);

// Draws the secret that signs tokens, unless `record` has one. A backup omits it.
// Only tests may pass a null `secure_bytes`. The secret then comes from the predictable `random`.
void DrawMissingSecret(std::string (*secure_bytes)(), Random& random, v1::TenantRecord& record);

// Returns the distance of a jump from the base revision.
int64_t JumpDistance(int64_t wall_ms);

}  // namespace kvorum::tenants
