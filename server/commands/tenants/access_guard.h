#pragma once

#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/record.pb.h"
#include "kvorum/v1/tenant.pb.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::tenants {

// The parts of a request that concern anonymous access.
struct AccessIntent {
  bool allows_anonymous = false;  // the operator has confirmed it
  bool binds_anonymous = false;   // the request names User:ANONYMOUS
  bool restores_backup = false;   // the bindings are those of the tenant's backup
  // The access that strangers had to the keys that are being imported.
  v1::TenantStrangerAccess of_file = v1::TENANT_STRANGER_ACCESS_UNSPECIFIED;
};

// Refuses a change that opens a tenant unasked, or that makes an open tenant look protected
// (metadata rule N11), and stores the operator's confirmation in `after`. Every operator's command
// passes its result through this. `before` is empty for a new tenant. Only the change is checked,
// so a stored combination keeps working.
absl::Status GuardAccess(const MetadataImage& image, const AccessIntent& intent,
                         const v1::TenantRecord& before, v1::TenantRecord& after);

// Appends the record that remembers the port of a protected tenant, if `after` no longer has it.
void NoteVacatedPort(const MetadataImage& image, const v1::TenantRecord& before,
                     const v1::TenantRecord& after, std::vector<v1::MetadataRecord>& records);

}  // namespace kvorum::tenants
