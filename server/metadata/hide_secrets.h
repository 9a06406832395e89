#pragma once

#include "kvorum/v1/record.pb.h"

namespace kvorum {

// Prepares `record` for printing. It clears the keys of passwords, secret configs, and a tenant's
// secret and values.
void HideSecrets(v1::MetadataRecord& record);

}  // namespace kvorum
