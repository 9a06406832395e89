#pragma once

#include <cstddef>

#include "kvorum/v1/tenant_write.pb.h"
#include "server/metadata/tenants/keyspace.h"

namespace kvorum {

// Returns the cost of passing a write to the leader, in bytes. A comparison, an operation or a
// range adds a fixed amount to its size, because parsing and freeing it take far longer than
// copying its few bytes. With a `keyspace`, it also counts the values that puts keep, because the
// write's record repeats them.
size_t WeightOf(const v1::TenantWrite& write, const tenants::Keyspace* keyspace = nullptr);

}  // namespace kvorum
