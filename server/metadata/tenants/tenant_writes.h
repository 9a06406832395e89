#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "kvorum/v1/tenant_write.pb.h"
#include "server/metadata/metadata_image.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum::tenants {

inline constexpr size_t kMaxRecordBytes = size_t{4} << 20;
inline constexpr size_t kMaxComparedKeys = 100'000;  // in one transaction
inline constexpr size_t kMaxLeasesOfCluster = 1'000'000;
inline constexpr int64_t kMinLeaseSeconds = 2;
inline constexpr int64_t kMaxLeaseSeconds = 9'000'000'000;

// The decision about one write. The outcome lacks its tag.
struct WriteDecision {
  v1::TenantError error = v1::TENANT_ERROR_NONE;
  v1::TenantOutcome outcome = {};
  v1::MetadataRecord record = {};  // has no kind if the write changes nothing
  int64_t work = 0;                // to decide, log and apply it, in the units of work.h

  bool has_record() const { return record.record_case() != v1::MetadataRecord::RECORD_NOT_SET; }
};

// Returns why `principal` cannot use the tenant, or no error. `tenant` can be null.
v1::TenantError CheckAccess(const AclsImage& acls, const Tenant* tenant, uint64_t generation,
                            std::string_view principal, bool writes);

// Decides `write` on the leader's image. `may_grow` is false while the disks are short.
WriteDecision DecideWrite(const MetadataImage& image, uint64_t generation, bool may_grow,
                          const v1::TenantWrite& write);

// Evaluates all comparisons on the tenant as it is, and then checks the chosen operations.
WriteDecision DecideTransaction(const Tenant& tenant, const v1::TenantTransaction& transaction,
                                bool may_grow);

// Decides the end of a lease, which deletes its keys.
WriteDecision DecideLeaseEnd(const Tenant& tenant, LeaseId id);

// Returns why a read of `revision` is refused, or no error. 0 is the current revision.
v1::TenantError CheckRevision(const Keyspace& keyspace, Revision revision);

}  // namespace kvorum::tenants
