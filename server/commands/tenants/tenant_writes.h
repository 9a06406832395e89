#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "kvorum/v1/tenant_write.pb.h"
#include "server/metadata/metadata_image.h"
#include "server/metadata/tenants/permissions.h"
#include "server/metadata/tenants/tenant.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::tenants {

inline constexpr size_t kMaxRecordBytes = size_t{4} << 20;
inline constexpr size_t kMaxLeasesOfCluster = 1'000'000;
inline constexpr int64_t kMinLeaseSeconds = 2;
inline constexpr int64_t kMaxLeaseSeconds = 9'000'000'000;

// The decision about one write. The outcome lacks its tag.
struct WriteDecision {
  v1::TenantError error = v1::TENANT_ERROR_NONE;
  v1::TenantOutcome outcome = {};
  v1::MetadataRecord record = {};  // has no kind if the write changes nothing
  Work work = {};                  // to decide, log and apply it

  bool has_record() const { return record.record_case() != v1::MetadataRecord::RECORD_NOT_SET; }
};

// Decides `write` on the leader's image, within its tenant's limits. A revision with more than
// `slice` changes is opened, unless that is 0. REQUIRES: the tenant has no open revision.
WriteDecision DecideWrite(const MetadataImage& image, uint64_t generation, int32_t slice,
                          const v1::TenantWrite& write);

// Evaluates all comparisons on the tenant as it is, and then checks the chosen operations.
WriteDecision DecideTransaction(const Tenant& tenant, const v1::TenantTransaction& transaction,
                                int32_t slice);

// Decides the end of a lease, which deletes its keys.
WriteDecision DecideLeaseEnd(const Tenant& tenant, LeaseId id, int32_t slice);

// Gives the revision record of `decision` its number and its size, and opens it if it exceeds
// `slice`. Adds the work of applying it.
void CompleteRevision(const Tenant& tenant, size_t change_count, int32_t slice,
                      WriteDecision& decision);

// Gives `record` its time and caller, if it starts a revision.
void AddOrigin(int64_t wall_ms, std::string_view user, std::string_view address,
               v1::MetadataRecord& record);

// Returns why a read of `revision` is refused, or no error. 0 is the current revision.
v1::TenantError CheckRevision(const Keyspace& keyspace, Revision revision);

}  // namespace kvorum::tenants
