#pragma once

#include "absl/status/status.h"
#include "kvorum/v1/record.pb.h"
#include "kvorum/v1/tenant.pb.h"

namespace kvorum::tenants {

// The parts of a request that concern anonymous access.
struct AccessIntent {
  bool allows_anonymous = false;  // the operator has confirmed it
  bool binds_anonymous = false;   // the request names User:ANONYMOUS
  // The access that strangers had to the keys that are being imported.
  v1::TenantStrangerAccess of_file = v1::TENANT_STRANGER_ACCESS_UNSPECIFIED;
};

// Refuses a change that opens a tenant unasked, or that makes an open tenant look protected
// (metadata rule N11). Every operator's command checks its result with this. `before` is empty for
// a new tenant. Only the change is checked, so a stored combination keeps working.
absl::Status CheckNotOpenedByAccident(const v1::TenantRecord& before, const v1::TenantRecord& after,
                                      const AccessIntent& intent);

}  // namespace kvorum::tenants
