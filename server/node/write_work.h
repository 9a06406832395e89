#pragma once

#include "kvorum/v1/tenant_write.pb.h"
#include "server/metadata/tenants/keyspace.h"
#include "server/metadata/tenants/work.h"

namespace kvorum {

// Returns the work of passing a write to the leader. With a `keyspace`, it also counts the values
// that puts keep, because the write's record repeats them.
tenants::Work WorkOfForwarding(const v1::TenantWrite& write,
                               const tenants::Keyspace* keyspace = nullptr);

}  // namespace kvorum
