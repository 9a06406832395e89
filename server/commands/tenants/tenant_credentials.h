#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/record.pb.h"
#include "server/metadata/metadata_image.h"

// A credential makes a tenant private. These rules keep it private (metadata rules N8 and N9).

namespace kvorum {

// Returns true if the tenant must not serve until `cluster resume`, because the backup can contain
// credentials or anonymous access that were revoked later.
bool IsHeldUntilResume(const MetadataImage& image, const v1::TenantRecord& tenant,
                       uint64_t generation);

// Returns true if `records` give a credential to a tenant that has none.
bool AddsFirstCredential(const TenantsImage& image, const std::vector<v1::MetadataRecord>& records);

// Returns the error for an exposed controller that would hold credentials. `subject` names it.
absl::Status ExposedControllerError(std::string_view subject);

}  // namespace kvorum
